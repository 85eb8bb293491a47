import ArgumentParser
import Fixtures
import Reporting

struct FixturesImportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Add a run of `ringbridge compat` to the library.",
        discussion:
            "Copies the capture, the key, the logs and what the daemons reported. The library is created if necessary."
    )

    @OptionGroup var options: LibraryOptions

    @Argument(
        help: ArgumentHelp(
            "The directory of one run, such as out/cells/old+new/kill/encrypted/old/run-1.",
            valueName: "run"
        ),
        completion: .directory
    )
    var directory: String

    @Option(help: "Name of the fixture, below the dialect's directory.")
    var name: String

    func run() throws {
        let fixture = try options.catalogue.importFixture(from: directory, as: name)
        print("written: \(fixture.directory.visible)")
        print(options.completingCommands(in: "check it with: ringbridge fixtures verify \(fixture.name.visible)"))
    }
}
