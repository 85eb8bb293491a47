/// A list that is filled one element at a time and cleared all at once, and that reuses its memory. The storage is
/// never shared and old slots are overwritten, so appending a trivial element is a plain store.
struct ReusedList<Element>: ~Copyable {
    /// The storage, of which the first `count` elements are valid.
    private(set) var base: UnsafeMutablePointer<Element>
    private(set) var count = 0
    private var capacity = 64
    private let filler: Element

    /// Creates an empty list. Unused slots hold `filler`.
    init(filler: Element) {
        self.filler = filler
        base = .allocate(capacity: capacity)
        base.initialize(repeating: filler, count: capacity)
    }

    deinit {
        base.deinitialize(count: capacity)
        base.deallocate()
    }

    @inline(__always)
    subscript(index: Int) -> Element {
        get {
            precondition(index >= 0 && index < count)
            return base[index]
        }
        set {
            precondition(index >= 0 && index < count)
            base[index] = newValue
        }
    }

    /// Whether one more element fits without more memory.
    @inline(__always)
    var hasRoom: Bool { count != capacity }

    @inline(__always)
    mutating func append(_ element: Element) {
        if !hasRoom { grow(to: 2 * capacity) }
        base[count] = element
        count &+= 1
    }

    /// Removes everything after the first `count` elements.
    @inline(__always)
    mutating func truncate(to count: Int) {
        assert(count <= self.count)
        self.count = count
    }

    @inline(__always)
    mutating func popLast() -> Element? {
        guard count > 0 else { return nil }
        count &-= 1
        return base[count]
    }

    @inline(never)
    private mutating func grow(to capacity: Int) {
        let larger = UnsafeMutablePointer<Element>.allocate(capacity: capacity)
        larger.moveInitialize(from: base, count: self.capacity)
        (larger + self.capacity).initialize(repeating: filler, count: capacity - self.capacity)
        base.deallocate()
        base = larger
        self.capacity = capacity
    }
}

extension ReusedList where Element == UInt8 {
    /// The bytes in `range`.
    @inline(__always)
    func bytes(_ range: Range<Int>) -> UnsafeRawBufferPointer {
        precondition(range.lowerBound >= 0 && range.upperBound <= count)
        return UnsafeRawBufferPointer(start: base + range.lowerBound, count: range.count)
    }

    mutating func append(contentsOf run: UnsafeRawBufferPointer) {
        guard let start = run.baseAddress else { return }
        if run.count > capacity - count { grow(to: max(2 * capacity, count + run.count)) }
        UnsafeMutableRawPointer(base + count).copyMemory(from: start, byteCount: run.count)
        count += run.count
    }
}
