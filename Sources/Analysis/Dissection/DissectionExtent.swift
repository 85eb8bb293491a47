/// What of packets a dissector looks at and keeps, worked out once for all of them. It never changes, so that its identity tells whether a
/// result is prepared for it.
final class DissectionExtent {
    /// What was asked for, and what the selection needs.
    let interest: Interest
    let selection: FieldSelection?
    /// Whether the list of all fields is kept: that of the frame's headers, and that of what is above.
    let keepsFrames: Bool
    let keepsNodes: Bool
    /// Whether fields are wanted, all or some: those of the frame's headers, and those of the outer protocols.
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
