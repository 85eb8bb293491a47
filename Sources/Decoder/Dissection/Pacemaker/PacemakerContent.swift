import WireFormat

/// What the XML of a Pacemaker message says, as ranges of its bytes (docs/protocol/services.md#pacemaker). The memory
/// is reused for each message.
struct PacemakerContent {
    /// What holds for the whole message.
    struct Heading {
        /// Each daemon has its own attribute for the operation.
        var operation: (attribute: StaticString, value: ByteRange)?
        var section: ByteRange?
        var featureSet: ByteRange?
        var cibFeatureSet: ByteRange?
        var schema: ByteRange?
    }

    /// What an element passes on to the elements inside it.
    private struct Scope {
        var node: ByteRange?
        var resource: ByteRange?
        /// The index of the item whose resource a `primitive` names.
        var request: Int?
        /// Parameters have names that the user chooses, and hold the passwords of fence devices.
        var holdsParameters = false
    }

    static let itemLimit = 16_384
    private static let operationAttributes: [StaticString] = ["crm_task", "cib_op", "st_op", "task"]

    private(set) var heading = Heading()
    private(set) var items: [PacemakerItem] = []
    private var tags = XMLTags()
    private var scopes: [Scope] = []

    /// Reads the XML at `range`. If it throws, the content has the elements before the failure.
    mutating func read(_ bytes: UnsafeRawBufferPointer, _ range: ByteRange) throws(XMLTags.Failure) {
        heading = Heading()
        items.removeAll(keepingCapacity: true)
        tags.begin(bytes, range)
        while try tags.next() {
            scopes.removeLast(scopes.count - tags.depth)
            var scope = scopes.last ?? Scope()
            if tags.isNamed("attributes") || tags.isNamed("configuration") { scope.holdsParameters = true }
            if tags.depth == 0 { readRoot() }
            if !scope.holdsParameters { try readElement(in: &scope) }
            scopes.append(scope)
        }
    }

    private mutating func readRoot() {
        for attribute in Self.operationAttributes where heading.operation == nil {
            if let value = tags[attribute] { heading.operation = (attribute, value) }
        }
        heading.section = tags["cib_section"]
        heading.featureSet = tags["crm_task"] == nil ? tags["crm_feature_set"] : tags["version"]
    }

    private mutating func readElement(in scope: inout Scope) throws(XMLTags.Failure) {
        if tags.isNamed("node_state") {
            scope.node = tags["uname"]
        } else if tags.isNamed("lrm_resource") {
            scope.resource = tags["id"]
        } else if tags.isNamed("primitive"), let request = scope.request {
            items[request].resource = tags["id"]
        } else if tags.isNamed("ping_response") {
            heading.featureSet = tags["crm_feature_set"]
        } else if tags.isNamed("cib") || tags.isNamed("generation_tuple") {
            heading.cibFeatureSet = tags["crm_feature_set"]
            heading.schema = tags["validate-with"]
        } else if var item = tags.item {
            guard items.count < Self.itemLimit else { throw .exceeds("\(Self.itemLimit) items") }
            if item.kind == .resource {
                item.resource = scope.resource ?? item.resource
                item.node = scope.node ?? item.node
                scope.request = items.count
            }
            items.append(item)
        }
    }
}
