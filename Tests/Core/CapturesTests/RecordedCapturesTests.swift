import Captures
import TestSupport
import Testing

@Suite struct RecordedCapturesTests {
    @Test func everyRecordedCaptureIsReadToItsEnd() throws {
        let names =
            TestSupport.captureNames(prefix: "cman/") + TestSupport.captureNames(prefix: "corosync/")
            + TestSupport.captureNames(prefix: "openais/")
        #expect(names.count == 220)
        for name in names {
            #expect(try !TestSupport.datagrams(of: name).isEmpty, "\(name)")
        }
    }
}
