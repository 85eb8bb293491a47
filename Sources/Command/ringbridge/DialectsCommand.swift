import ArgumentParser
import Dissection

/// `ringbridge dialects`: lists the protocols that the decoder knows.
struct DialectsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dialects",
        abstract:
            "List the protocol dialects: which software uses each, how it is recognised, and how well it is verified."
    )

    @Flag(help: "Print one JSON array.")
    var json = false

    func run() throws {
        var output = StandardOutput()
        DialectList(FieldCatalogue()).append(to: &output.text, asJSON: json)
        do { try output.flush() } catch is StandardOutput.Closed {}
    }
}
