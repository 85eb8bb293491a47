import ArgumentParser
import Fixtures

struct FixturesRefreshCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "refresh",
        abstract: "Regenerate the files of fixtures after an intended change to the decoder's output or to a report.",
        discussion: """
            expected.yaml is written from the daemons' reports that fixture.yaml names, summary.txt from the decoder, \
            the list of requirements from what the capture shows. Review the diff before you commit it.
            """
    )

    @OptionGroup var options: LibraryOptions

    @Argument(help: ArgumentHelp("Fixtures, by name or by a part of it.", valueName: "name"))
    var names: [String]

    func run() throws {
        let draft = FixtureDraft(options.catalogue)
        for fixture in try options.catalogue.fixtures(matching: names) {
            try draft.refresh(fixture)
            print("written: \(fixture.directory)")
        }
    }
}
