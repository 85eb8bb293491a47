/// The values of each column of a CSV text (RFC 4180) by its title.
func columnsOfCSV(_ text: String) -> [String: [String]] {
    var rows: [[String]] = [[]]
    var value = ""
    var isQuoted = false
    for character in text {
        switch character {
        case "\"": isQuoted.toggle()
        case "," where !isQuoted:
            rows[rows.count - 1].append(value)
            value = ""
        // CR LF is one character.
        case "\r\n" where !isQuoted:
            rows[rows.count - 1].append(value)
            value = ""
            rows.append([])
        default: value.append(character)
        }
    }
    rows.removeLast()
    guard let titles = rows.first else { return [:] }
    var columns: [String: [String]] = [:]
    for (place, title) in titles.enumerated() {
        columns[title] = rows.dropFirst().map { row in row.indices.contains(place) ? row[place] : "" }
    }
    return columns
}
