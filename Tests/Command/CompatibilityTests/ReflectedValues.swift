/// Every value in `subject` as a line `path = value`, as reflection finds it, in the order of the declarations.
func reflectedValues(of subject: Any, at path: String = "") -> [String] {
    let mirror = Mirror(reflecting: subject)
    switch mirror.displayStyle {
    case .optional:
        guard let wrapped = mirror.children.first else { return ["\(path) = nil"] }
        return reflectedValues(of: wrapped.value, at: path)
    case .collection:
        let elements = mirror.children.enumerated().flatMap {
            reflectedValues(of: $0.element.value, at: "\(path)[\($0.offset)]")
        }
        return ["\(path).count = \(mirror.children.count)"] + elements
    case .dictionary:
        let entries = mirror.children.map { Array(Mirror(reflecting: $0.value).children) }
        return entries.flatMap { reflectedValues(of: $0[1].value, at: "\(path)[\($0[0].value)]") }.sorted()
    default:
        if subject is any CustomStringConvertible || mirror.children.isEmpty { return ["\(path) = \(subject)"] }
        return mirror.children.flatMap { child in
            let name = child.label ?? ""
            return reflectedValues(of: child.value, at: path.isEmpty ? name : "\(path).\(name)")
        }
    }
}
