import ArgumentParser
import Fixtures

struct FixturesShowCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show",
        abstract: "Show a fixture's description and expected results."
    )

    @OptionGroup var options: LibraryOptions

    @Argument(help: "The fixture's name, or a unique part of it.")
    var name: String

    func run() throws {
        let found = try options.catalogueForReading().fixtures(matching: [name])
        let exact = found.filter { $0.name == name }
        guard let fixture = exact.first ?? found.first, exact.count == 1 || found.count == 1 else {
            throw ValidationError("\(name) is ambiguous: it matches \(found.map(\.name).joined(separator: ", "))")
        }
        print(try FixtureText.description(fixture), terminator: "")
    }
}
