import UpgradeDriver

extension DriverOutcome {
    /// Without the tables and the notes, because a model's times are meaningless.
    var textWithoutTimes: String {
        var outcome = self
        outcome.report = []
        outcome.serviceInterruptions = []
        outcome.withoutRedundancy = []
        outcome.notes = []
        return outcome.text
    }
}

extension DriverEvent {
    /// True once for a step. The end of a node's upgrade has no start, and is only ever done.
    var announcesStep: Bool { state == (step == .end ? .done : .started) && !text.isEmpty }
}
