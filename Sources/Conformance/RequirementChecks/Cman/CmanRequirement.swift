/// The requirements of kernel cman that have a check, in the order of docs/protocol/requirements.md.
enum CmanRequirement: String, CheckedRequirement {
    case leave = "CMAN-4.3-1"
    case quorum = "CMAN-6-1"
}
