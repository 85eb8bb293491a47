import PackagePlugin

/// Compiles a module's scripts, styles and units into it, so that the program stays a single file.
///
/// SwiftPM's own `embedInCode` writes an integer literal for each byte, which compiles a hundred times more slowly.
@main struct EmbedFiles: BuildToolPlugin {
    /// Other files, such as an editor's backups, stay out of the program.
    private static let extensions: Set = ["conf", "css", "js", "lua", "py", "service", "sh"]

    func createBuildCommands(context: PluginContext, target: any Target) -> [Command] {
        let all = target.sourceModule?.sourceFiles.map(\.url) ?? []
        let files = all.filter { Self.extensions.contains($0.pathExtension) }
        let script = context.package.directoryURL.appending(path: "scripts/embed-files")
        let output = context.pluginWorkDirectoryURL.appending(path: "EmbeddedFiles.swift")
        return [
            .buildCommand(
                displayName: "Embedding the files of \(target.name)",
                executable: script,
                arguments: [output.path] + files.map(\.path).sorted(),
                inputFiles: files,
                outputFiles: [output]
            )
        ]
    }
}
