import Foundation
import Testing

/// All links resolve, both between pages and from the sources to pages.
@Suite struct LinkTests {
    let checkout: Checkout

    init() throws {
        checkout = try Checkout()
    }

    @Test func linksOfPagesResolve() throws {
        for file in try checkout.writtenTexts() where file.path.hasSuffix(".md") {
            let folder = file.path.split(separator: "/").dropLast()
            for link in MarkdownPage(file).links where link.target.prefixMatch(of: /[a-z][a-z0-9+.\-]*:/) == nil {
                let parts = link.target.split(separator: "#", maxSplits: 1, omittingEmptySubsequences: false)
                let target = parts[0].removingPercentEncoding ?? String(parts[0])
                let path = target.isEmpty ? file.path : Self.resolve(target, from: target.hasPrefix("/") ? [] : folder)
                try expect(path, parts.count > 1 ? String(parts[1]) : nil, linkedFrom: file.position(of: link.offset))
            }
        }
    }

    /// Comments, messages and plain text cite files by their path from the root, and sections as links do:
    /// docs/reference/formats.md#ek.
    @Test func citedFilesAreThere() throws {
        let folders = ["docs", "captures", "fixtures", "Sources", "Tests", "scripts"]
        for file in try checkout.writtenTexts() {
            for place in folders.flatMap({ file.places(of: $0 + "/") }) {
                // Skip the middle of a longer path, and links, which the previous test checks.
                let before = file.excerpt(from: place - 2, count: min(place, 2))
                if before == "](" || before.contains(/[\w\/.:\-]$/) { continue }
                try expectCited(file.excerpt(from: place, count: 400), at: file.position(of: place))
            }
        }
    }

    /// Checks the path at the start of `text`, and the anchors that follow it.
    private func expectCited(_ text: String, at position: String) throws {
        guard let path = text.prefixMatch(of: /[\w.+\/\-]*[\w+]/)?.0 else { return }
        // A pattern, or a path that a program completes.
        if text[path.endIndex...].contains(/^[\/\-.]*[*<\\$({]/) { return }
        // Further anchors of the same page may follow, even on the next line: #one, #two and #three.
        var rest = text[path.endIndex...]
        var anchors: [String] = []
        while let next = rest.prefixMatch(of: /((,| and|, and)[\s\/]* )?#([\w\-]+)/), anchors.isEmpty == (next.1 == nil)
        {
            anchors.append(String(next.3))
            rest = rest[next.range.upperBound...]
        }
        for anchor in anchors.isEmpty ? [nil] : anchors.map(Optional.some) {
            try expect(String(path), anchor, linkedFrom: position)
        }
    }

    /// Every tag in a source position, such as totemsrp.c:3210@wt, has its commit in docs/protocol/sources.md.
    @Test func tagsOfSourcePositionsAreDefinedOnce() throws {
        let sources = try checkout.text("docs/protocol/sources.md")
        var commits: Set<String> = []
        for place in sources.places(of: "\n| `@") {
            let row = sources.excerpt(from: place + 1, count: 400).prefix { $0 != "\n" }
            guard let tag = row.prefixMatch(of: /\| `@([\w\-]+)` \|.*`[0-9a-f]{40}`/)?.1 else {
                Issue.record("\(sources.position(of: place + 1)): a tag without its commit; write all 40 digits of it")
                continue
            }
            #expect(
                commits.insert(String(tag)).inserted,
                "\(sources.position(of: place + 1)): @\(tag) is there already; rename one"
            )
        }
        #expect(!commits.isEmpty, "\(sources.path) has no table of tags")
        for file in try checkout.writtenTexts() {
            for place in file.places(of: "@") {
                let before = file.excerpt(from: place - 24, count: min(place, 24))
                let isPosition = before.contains(/(\.[ch]|:[0-9][0-9,\-]*)$/)
                // In the requirements, such a word names a check of `fixtures verify`.
                let isNamed =
                    file.path.hasPrefix("docs/protocol/") && !file.path.hasSuffix("/requirements.md")
                    && before.hasSuffix("`")
                guard isPosition || isNamed,
                    let tag = file.excerpt(from: place + 1, count: 40).prefixMatch(of: /[A-Za-z][\w\-]*/)?.0
                else {
                    continue
                }
                if !commits.contains(String(tag)) {
                    Issue.record(
                        "\(file.position(of: place)): @\(tag) is no tag of \(sources.path); add it there, with its commit"
                    )
                }
            }
        }
    }

    /// Citations must refer to files that every reader has.
    @Test func nothingCitesPagesOutsideOfTheCheckout() throws {
        for file in try checkout.writtenTexts() {
            for place in file.places(of: "reference" + "/") {
                let before = file.excerpt(from: place - 8, count: min(place, 8))
                // URLs, longer words, and relative links, which `linksOfPagesResolve` checks.
                if before.contains(/([\w\/]|\]\()$/), !before.hasSuffix("shared/") { continue }
                Issue.record(
                    "\(file.position(of: place)): cites a page that is not in this checkout; cite one of docs/protocol"
                )
            }
        }
    }

    /// The packages have only the README, the changelog and the user pages, so any other link would be broken there.
    @Test func installedPagesLinkOnlyToInstalledFiles() throws {
        for file in try checkout.writtenTexts() where file.path.hasSuffix(".md") && Self.isInstalled(file.path) {
            let folder = file.path.split(separator: "/").dropLast()
            for link in MarkdownPage(file).links where link.target.prefixMatch(of: /[a-z][a-z0-9+.\-]*:/) == nil {
                let target = String(link.target.prefix { $0 != "#" })
                if target.isEmpty { continue }
                guard let path = Self.resolve(target, from: folder), !Self.isInstalled(path) else { continue }
                Issue.record("\(file.position(of: link.offset)): \(path) is not installed; name it without a link")
            }
        }
    }

    private static func isInstalled(_ path: String) -> Bool {
        ["README.md", "CHANGELOG.md"].contains(path) || (path.hasPrefix("docs/") && !path.hasPrefix("docs/internals"))
    }

    /// Every page is in its index, and every module on the architecture page.
    @Test func everyPageAndModuleIsListed() throws {
        // The protocol reference has its own index.
        for page in checkout.paths
        where page.hasSuffix(".md") && page.hasPrefix("docs/") && !page.hasPrefix("docs/protocol/") {
            let folder = Self.isInstalled(page) ? "docs/" : "docs/internals/"
            let index = folder + "README.md"
            let links = try checkout.page(index)?.links ?? []
            let isListed = page == index || links.contains { folder + $0.target == page }
            #expect(isListed, "\(index) does not list \(page); add it to the list for its readers")
        }
        let architecture = try checkout.text("docs/internals/architecture.md")
        let sources = checkout.paths.filter { $0.hasPrefix("Sources/") }.map { $0.split(separator: "/") }
        for layer in Set(sources.map { $0[1] }) where architecture.places(of: "### \(layer)\n").isEmpty {
            Issue.record("\(architecture.path): Sources/\(layer) has no section")
        }
        for module in Set(sources.map { $0[2] }) where architecture.places(of: "`\(module)`").isEmpty {
            Issue.record("\(architecture.path): the module \(module) is in no table; add it to its layer")
        }
    }

    private func expect(_ path: String?, _ anchor: String?, linkedFrom position: String) throws {
        guard let path, checkout.has(path) else {
            Issue.record("\(position): \(path ?? "what it names") is not there; name a file or folder of the checkout")
            return
        }
        guard let anchor, anchor.prefixMatch(of: /L[0-9]/) == nil else { return }
        guard let page = try checkout.page(path) else {
            Issue.record("\(position): \(path) is no page, and has no #\(anchor); leave the anchor out")
            return
        }
        if !page.anchors.contains(anchor) {
            let anchors = page.anchors.map { "#\($0)" }.joined(separator: " ")
            Issue.record("\(position): \(path) has no heading #\(anchor); name one that it has: \(anchors)")
        }
    }

    /// The path relative to the root of the checkout; nil if it leads outside.
    private static func resolve(_ target: String, from folder: ArraySlice<Substring>) -> String? {
        var parts = Array(folder)
        for part in target.split(separator: "/") where part != "." {
            if part != ".." {
                parts.append(part)
            } else if parts.popLast() == nil {
                return nil
            }
        }
        return parts.joined(separator: "/")
    }
}
