/// The requirements of Totem and its services that have a check, in the order of docs/protocol/requirements.md.
enum TotemRequirement: String, CheckedRequirement {
    case tokenFields = "TOTEM-4.1-1"
    case joinLists = "TOTEM-4.4-1"
    case representative = "SRP-2-1"
    case quorate = "SVC-7.3-2"
    case leaving = "SVC-7.3-3"
}
