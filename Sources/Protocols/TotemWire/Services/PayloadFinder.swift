import WireFormat

/// Finds a message's payload, which the writer of the message must append.
struct PayloadFinder: WireVisitor {
    /// The payload; nil when the message has none.
    private(set) var payload: ByteRange?

    var byteOrder: ByteOrder = .little
    var offset: Int { 0 }
    var remaining: Int { 0 }
    static var purpose: VisitPurpose { .write }

    mutating func payload(_ name: StaticString, _ value: inout ByteRange) { payload = value }

    mutating func structure<S: WireStructure>(_ name: StaticString, _ value: inout S) throws(WireError) {
        try value.visit(&self)
    }

    // Nothing else can hold a payload.

    mutating func field<T: WireInteger>(
        _ name: StaticString,
        _ value: inout T,
        order: ByteOrder,
        _ format: @autoclosure () -> FieldFormat
    ) {}

    mutating func field<let count: Int>(
        _ name: StaticString,
        _ value: inout InlineArray<count, UInt8>,
        _ format: @autoclosure () -> FieldFormat
    ) {}

    mutating func field(
        _ name: StaticString,
        _ value: inout [UInt8],
        count: Int,
        _ format: @autoclosure () -> FieldFormat
    ) {}

    mutating func terminated(_ name: StaticString, _ value: inout [UInt8], limit: Int) {}

    mutating func list<S: WireStructure>(_ name: StaticString, _ elements: inout [S], count: Int) {}

    mutating func list<let count: Int, S: WireStructure>(_ name: StaticString, _ elements: inout InlineArray<count, S>)
    {}

    mutating func list<S: WireStructure>(_ name: StaticString, _ elements: inout [S]) {}

    mutating func list<T: WireInteger>(
        _ name: StaticString,
        _ elements: inout [T],
        count: Int,
        _ format: @autoclosure () -> FieldFormat
    ) {}
}
