/// What a reader of the CIB keeps besides `Attributes.Name`. The rest is dropped, which bounds the cost of inheritance
/// and keeps passwords out of the model.
package struct CIBSelection: Sendable {
    /// The names of further properties, meta attributes and parameters.
    package var names: Set<String>
    /// The names among them for which `Attributes.candidates` has every value that could apply.
    package var namesWithCandidates: Set<String> = []
    /// Whether an agent keeps the state of its replicas in the node attribute or property of this name.
    package var isStateAttribute: @Sendable (String) -> Bool = { _ in false }
    /// The types of agents whose operation history is kept even outside a group or clone.
    package var agentsWithHistory: Set<String> = []
    /// Whether `<configuration>` may stand alone or inside other XML. Pacemaker's tools cannot use such a text.
    package var acceptsFragments = false

    package init(names: Set<String>) { self.names = names }
}
