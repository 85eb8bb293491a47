import Reporting

/// A piece of a page. Text gets in only through functions that escape it.
struct Markup {
    let html: String

    static let empty = Markup(html: "")

    private init(html: String) { self.html = html }

    /// `name` and `classes` are constants.
    init(_ name: StaticString, classes: String? = nil, _ children: [Markup]) {
        let attribute = classes.map { " class=\"\(PageText.html($0))\"" } ?? ""
        html = "<\(name)\(attribute)>\(children.map(\.html).joined())</\(name)>\n"
    }

    init(_ name: StaticString, classes: String? = nil, text: String) {
        self.init(name, classes: classes, [.text(text)])
    }

    static func text(_ text: String) -> Markup { Markup(html: PageText.html(text)) }

    /// Nothing at all without `content`.
    static func section(_ title: String, _ content: [Markup]) -> Markup {
        content.allSatisfy(\.html.isEmpty) ? .empty : Markup("section", [Markup("h2", text: title)] + content)
    }

    static func table(_ heading: [String], _ rows: [[String]], classes: [String] = []) -> Markup {
        guard !rows.isEmpty else { return .empty }
        let body = rows.enumerated().map { index, cells in
            Markup("tr", classes: classes.dropFirst(index).first, cells.map { Markup("td", text: $0) })
        }
        return Markup(
            "div",
            classes: "wide",
            [Markup("table", [Markup("tr", heading.map { Markup("th", text: $0) })] + body)]
        )
    }

    static func folded(_ summary: String, _ content: Markup) -> Markup {
        Markup("details", [Markup("summary", text: summary), content])
    }

    /// A bar of the chart, between two fractions of its width.
    static func bar(from start: Double, to end: Double) -> Markup {
        func percent(_ fraction: Double) -> Double { (min(max(fraction, 0), 1) * 1000).rounded() / 10 }
        return Markup(html: "<span style=\"left:\(percent(start))%;width:\(percent(end - start))%\"></span>")
    }
}
