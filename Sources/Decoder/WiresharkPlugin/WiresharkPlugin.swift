/// The dissector that Wireshark loads: one Lua file.
public enum WiresharkPlugin {
    /// The text of the file, which is deterministic.
    public static func lua() -> String {
        [PluginRuntime.beforeLayouts, LuaLayouts(PluginMessages()).text, PluginRuntime.afterLayouts].joined(
            separator: "\n\n"
        ) + "\n"
    }
}
