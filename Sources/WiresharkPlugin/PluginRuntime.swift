/// The part of the plugin that is the same whatever the layouts are, in Lua: `Runtime/` has it by topic, in the order of the file.
enum PluginRuntime {
    /// What layouts are written with, and so stands in front of them.
    static var beforeLayouts: String { reading }

    /// What uses them.
    static var behindLayouts: String { [recognition, services, rings, totem, knet, cman, entry].joined(separator: "\n\n") }
}
