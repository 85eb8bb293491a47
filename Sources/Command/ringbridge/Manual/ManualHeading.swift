/// The header and footer that all pages share.
struct ManualHeading {
    /// In the format of mdoc(7): `December 23, 2026`.
    var date: String
    var version: String

    func write(_ name: String, section: Int, to page: inout ManualText) {
        page.macro("Dd", date)
        page.macro("Dt", name.uppercased(), "\(section)")
        page.macro("Os", ManualText.argument("Ringbridge \(version)"))
    }
}
