/// The part of the plugin that does not depend on the layouts. `Runtime/` has it in Lua, by topic.
enum PluginRuntime {
    /// The constructors that the layouts use, and that must precede them.
    static var beforeLayouts: String { text([EmbeddedFiles.reading_lua]) }

    /// The code that uses the layouts.
    static var afterLayouts: String {
        text([
            EmbeddedFiles.recognition_lua, EmbeddedFiles.services_lua, EmbeddedFiles.rings_lua,
            EmbeddedFiles.totem_lua, EmbeddedFiles.knet_lua, EmbeddedFiles.cman_lua, EmbeddedFiles.entry_lua,
        ])
    }

    /// The files without their final newlines, separated by empty lines.
    private static func text(_ files: [String]) -> String {
        files.map { $0.dropLast() }.joined(separator: "\n\n")
    }
}
