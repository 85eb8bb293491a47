import Testing

@Suite struct MarkdownPageTests {
    private static func page(_ text: String) -> MarkdownPage {
        MarkdownPage(TextFile(path: "page.md", bytes: Array(text.utf8)))
    }

    @Test func anchorsAreThoseOfGitHub() {
        let page = Self.page(
            """
            # Two words, and `code.conf`: ("quoted")
            ## cman_tool on [Totem](totem.md)
            ## Keys
            ### Keys ###
            #no heading

                # a comment
            """
        )
        #expect(page.anchors == ["two-words-and-codeconf-quoted", "cman_tool-on-totem", "keys", "keys-1"])
    }

    @Test func codeHoldsNoLinks() {
        let page = Self.page(
            """
            See [one](one.md#a), [the
            second](<two.md>) and `[none](none.md)`, ``not ` [here](none.md)``.

            - item [three](three_(x).md "title")

                  [none](none.md)

                [four](four.md), a paragraph of the item

            ```text
            [none](none.md)
            ```
            [five]: five.md

                [none](none.md)
            """
        )
        #expect(page.links.map(\.target) == ["one.md#a", "two.md", "three_(x).md", "four.md", "five.md"])
    }
}
