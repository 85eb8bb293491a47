/// Which datagrams of a process are captured.
package enum CaptureDirection: String, CaseIterable, Sendable {
    /// Sent and received datagrams.
    case all
    /// Only sent datagrams, so that the captures of several processes merge without duplicates.
    case sent
}
