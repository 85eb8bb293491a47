import Foundation

/// The files of this checkout that are tracked, or would be after `git add`. Paths are relative to its root.
final class Checkout {
    let paths: [String]
    private let known: Set<String>
    private let root: URL
    /// A cache, because hundreds of comments cite the same pages.
    private var pages: [String: MarkdownPage] = [:]

    init() throws {
        root = URL(filePath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        let git = Process()
        git.executableURL = URL(filePath: "/usr/bin/env")
        git.arguments = [
            "git", "-C", root.path, "-c", "safe.directory=*", "ls-files", "-z", "--cached", "--others",
            "--exclude-standard",
        ]
        let output = Pipe()
        git.standardOutput = output
        try git.run()
        let names = output.fileHandleForReading.readDataToEndOfFile()
        git.waitUntilExit()
        guard git.terminationStatus == 0 else { throw Unreadable(path: root.path, reason: "is no git checkout") }
        let root = root
        paths = names.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
            .filter { FileManager.default.fileExists(atPath: root.appending(path: $0).path) }
        known = Set(paths).union(paths.flatMap(Self.folders))
    }

    /// Whether `path` is a file or directory of the checkout.
    func has(_ path: String) -> Bool { path.isEmpty || known.contains(path) }

    func text(_ path: String) throws -> TextFile {
        TextFile(path: path, bytes: [UInt8](try Data(contentsOf: root.appending(path: path))))
    }

    /// The text files that are edited manually: no captures, generated files or frozen files of a release.
    func writtenTexts() throws -> [TextFile] {
        try paths.filter { path in
            let name = path.split(separator: "/").last ?? ""
            let suffix = name.split(separator: ".").dropFirst().last ?? ""
            return ["", "swift", "c", "h", "modulemap", "yaml", "yml", "json", "py", "sh", "md"].contains(suffix)
                && !path.contains("/Released/") && name != "expected.yaml" && name != "LICENSE"
        }.map(text)
    }

    /// The page that a link to `path` shows: a Markdown file, or a directory's README.md.
    func page(_ path: String) throws -> MarkdownPage? {
        let candidates = path.hasSuffix(".md") ? [path] : [path.isEmpty ? "README.md" : path + "/README.md"]
        guard let name = candidates.first(where: has) else { return nil }
        if let page = pages[name] { return page }
        let page = MarkdownPage(try text(name))
        pages[name] = page
        return page
    }

    private static func folders(of path: String) -> [String] {
        let parts = path.split(separator: "/")
        return (1..<max(parts.count, 1)).map { parts.prefix($0).joined(separator: "/") }
    }

    struct Unreadable: Error {
        var path: String
        var reason: String
    }
}
