import ArgumentParser
import Fixtures
import Reporting

struct FixturesListCommand: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List all fixtures.")

    @OptionGroup var options: LibraryOptions

    @Flag(help: "Print one JSON object per line.")
    var json = false

    func run() throws {
        let fixtures = try options.catalogueForReading().fixtures()
        if json {
            for fixture in fixtures { print(FixtureText.json(fixture)) }
            return
        }
        let rows = fixtures.map {
            [$0.name, ($0.settings.provenance.kind == .constructed ? "(constructed) " : "") + $0.settings.shows]
        }
        for line in TextTable.lines(rows) { print(line) }
    }
}
