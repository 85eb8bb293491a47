import ArgumentParser
import Fixtures
import Reporting

/// `ringbridge fixtures`: the library of captures and their expected results.
struct FixturesCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fixtures",
        abstract: "Manage test fixtures: captures together with their expected results.",
        discussion: """
            A library has two directories: captures/ with the packets, and fixtures/ with the expected results. See \
            \(Documentation.path("docs/reference/fixtures.md")).
            """,
        subcommands: [
            FixturesListCommand.self, FixturesShowCommand.self, FixturesVerifyCommand.self, FixturesAddCommand.self,
            FixturesImportCommand.self, FixturesRefreshCommand.self,
        ]
    )
}

struct LibraryOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp("The directory with captures/ and fixtures/.", valueName: "directory"),
        completion: .directory
    )
    var library = "."

    var catalogue: FixtureCatalogue { FixtureCatalogue(directory: library) }
}
