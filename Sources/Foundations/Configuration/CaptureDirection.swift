/// Which datagrams of a process are recorded.
package enum CaptureDirection: String, CaseIterable, Sendable {
    /// Everything that passes.
    case all
    /// Only what this process sends: the captures of several processes then merge without copies.
    case sent
}
