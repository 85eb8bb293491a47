/// The parts of a packet that a dissector examines and keeps, computed once for all packets. It is immutable, so its
/// identity shows whether a result is configured for it.
final class DissectionExtent {
    /// The requested parts, plus those that the selection needs.
    let interest: Interest
    let selection: FieldSelection?
    /// Whether all fields are kept: those of the frame's headers, and those of the protocols above them.
    let keepsFrames: Bool
    let keepsNodes: Bool
    /// Whether any fields are requested: of the frame's headers, and of the outer protocols.
    let readsHeaders: Bool
    let wantsFields: Bool

    init(interest: Interest, selection: FieldSelection?, keepsFrames: Bool) {
        self.interest = interest.union(selection?.interest ?? [])
        self.selection = selection
        self.keepsFrames = keepsFrames
        keepsNodes = !self.interest.isDisjoint(with: [.fields, .text])
        readsHeaders = keepsFrames || selection?.hasHeaders == true
        wantsFields = self.interest.contains(.fields) || selection?.hasFields == true
    }
}
