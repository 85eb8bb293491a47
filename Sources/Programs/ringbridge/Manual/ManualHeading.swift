/// What the pages of one release have in common.
struct ManualHeading {
    /// As mdoc(7) wants it: `December 23, 2026`.
    var date: String
    var version: String

    func write(_ name: String, section: Int, to page: inout ManualText) {
        page.macro("Dd", date)
        page.macro("Dt", name.uppercased(), "\(section)")
        page.macro("Os", ManualText.argument("Ringbridge \(version)"))
    }
}
