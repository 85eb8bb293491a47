import ArgumentParser
import Dissection

/// `ringbridge fields`: lists the field names for filters and output.
struct FieldsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fields",
        abstract: "List every field: name, type, dialects and description.",
        discussion: "Use the names with -e and -Y of `ringbridge decode`. They are also the keys of its JSON output."
    )

    @Flag(help: "Print one JSON array.")
    var json = false

    @Flag(help: "Print the JSON Schema of `decode -T ndjson`.")
    var schema = false

    func run() throws {
        var output = StandardOutput()
        if schema {
            DecodeSchema(FieldCatalogue()).append(to: &output.text)
        } else {
            FieldList(FieldCatalogue()).append(to: &output.text, asJSON: json)
        }
        do { try output.flush() } catch is StandardOutput.Closed {}
    }
}
