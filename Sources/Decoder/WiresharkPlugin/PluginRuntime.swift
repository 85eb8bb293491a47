/// The part of the plugin that does not depend on the layouts. `Runtime/` has it in Lua, by topic.
enum PluginRuntime {
    /// The constructors that the layouts use, and that must precede them.
    static var beforeLayouts: String { text([PackageResources.reading_lua]) }

    /// The code that uses the layouts.
    static var afterLayouts: String {
        text([
            PackageResources.recognition_lua, PackageResources.services_lua, PackageResources.rings_lua,
            PackageResources.totem_lua,
            PackageResources.knet_lua, PackageResources.cman_lua, PackageResources.entry_lua,
        ])
    }

    /// The files without their final newlines, separated by empty lines.
    private static func text(_ files: [[UInt8]]) -> String {
        files.map { String(decoding: $0.dropLast(), as: UTF8.self) }.joined(separator: "\n\n")
    }
}
