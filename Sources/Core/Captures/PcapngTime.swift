/// How an interface of a pcapng file counts time (draft-ietf-opsawg-pcapng section 4.2, if_tsresol and if_tsoffset).
struct PcapngTime {
    /// The number of units per second, if 64 bits can express it. A finer resolution is useless.
    private var unitsPerSecond: UInt128 = 1_000_000
    /// The nanoseconds per unit, if that is a whole number. This usual case needs only a multiplication.
    private var nanosecondsPerUnit: UInt64? = 1000
    /// The seconds to add to every timestamp.
    var offset: Int64 = 0

    /// Applies the value of if_tsresol: an exponent of ten, or of two if the highest bit is set. Returns false if the
    /// unit is so small that no 64-bit timestamp reaches a nanosecond.
    mutating func setResolution(_ value: UInt8) -> Bool {
        let exponent = Int(value & 0x7F)
        if value & 0x80 != 0 {
            guard exponent < 94 else { return false }
            unitsPerSecond = 1 << UInt128(exponent)
        } else {
            guard exponent < 29 else { return false }
            unitsPerSecond = (0..<exponent).reduce(1) { power, _ in power * 10 }
        }
        let (nanoseconds, rest) = UInt128(1_000_000_000).quotientAndRemainder(dividingBy: unitsPerSecond)
        nanosecondsPerUnit = rest == 0 ? UInt64(nanoseconds) : nil
        return true
    }

    /// The time in nanoseconds since 1970-01-01 00:00 UTC, clamped to the range of `Int64`.
    func nanoseconds(high: UInt32, low: UInt32) -> Int64 {
        let units = UInt64(high) << 32 | UInt64(low)
        if let nanosecondsPerUnit, offset == 0 {
            let (product, overflow) = units.multipliedReportingOverflow(by: nanosecondsPerUnit)
            return overflow ? .max : Int64(clamping: product)
        }
        // Below 2^64 · 10^9 = 2^94, and the offset below 2^63 · 10^9.
        let unshifted = Int128(UInt128(units) * 1_000_000_000 / unitsPerSecond)
        return Int64(clamping: unshifted + Int128(offset) * 1_000_000_000)
    }
}
