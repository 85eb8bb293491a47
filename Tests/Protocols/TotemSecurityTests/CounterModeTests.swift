import Testing

@testable import TotemSecurity

@Suite struct CounterModeTests {
    /// The counter carries into its upper half.
    private static let salt = "5a9103c477e218abffffffffffffffff"

    /// Made with `openssl enc`. The second ciphertext also has a length that CBC allows.
    @Test(arguments: [
        ("aes128", "a7b68becba021508ce570024b09b49947c85daaeebc35b3a57d3", "b909793fb06b0220934d431144ae1cf629781908"),
        (
            "aes192", "0275943480e255fba0318022bafb028515416c9c682e3eb2fcd063da36eee57f",
            "55ae292f948cae910e517a3c7928cf2dcad2078b"
        ),
        (
            "aes256", "fc9bca13a6682f4b00b6a2b873e825eabe25b31915bca789c706b3877a3b75f0b8",
            "f312da58491658a41debbd935af6a2fbe59681ff"
        ),
    ])
    func opensButDoesNotSeal(cipher: String, ciphertext: String, digest: String) throws {
        let digits = (Self.salt + ciphertext + digest).compactMap(\.hexDigitValue)
        var datagram = stride(from: 0, to: digits.count, by: 2).map { UInt8(digits[$0] * 16 + digits[$0 + 1]) }
        var opener = SecurityOpener(keys: [Schemes.wrongKey, Schemes.key])
        guard case .opened(let scheme, "right", true, _, let plaintext) = opener.outcome(datagram) else {
            Issue.record("not opened")
            return
        }
        let ping: [UInt8] = [1, 0x81, 0, 1] + [UInt8](repeating: 0, count: ciphertext.count / 2 - 4)
        #expect(scheme.description == "knet \(cipher)-ctr/sha1")
        #expect(plaintext == ping)
        #expect(throws: EnvelopeSealer.Failure.unsupported(scheme)) { try EnvelopeSealer(scheme, key: Schemes.key) }
        datagram[40] ^= 1
        #expect(opener.outcome(datagram) == .damaged(scheme, keyName: "right"))
    }
}
