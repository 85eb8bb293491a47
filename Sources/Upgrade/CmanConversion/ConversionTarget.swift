/// What the conversion must know about the new systems. The defaults are for an unknown release.
package struct ConversionTarget: Sendable, Equatable {
    /// Whether Pacemaker has the resource class `service`.
    package var runsInitScripts = true
    /// Whether ocf:heartbeat:exportfs works without an fsid.
    package var hasOptionalFSID = false
    /// Whether Pacemaker knows the meta attribute `critical`.
    package var hasNonCriticalResources = true

    package init() {}
}
