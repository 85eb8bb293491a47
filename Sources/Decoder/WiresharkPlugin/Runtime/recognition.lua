-- The protocols. A name that Wireshark has for another one gets a longer one; the names of fields stay.
local protocols = {}
for name, list in pairs(protocol_fields) do
  local ok, proto = pcall(Proto, name, "Cluster: " .. name)
  if not ok then proto = Proto("cluster_" .. name, "Cluster: " .. name) end
  proto.fields = list
  protocols[name] = proto
end

local plugin = Proto("ringbridge", "Cluster protocols (ringbridge)")
local experts = {
  repeated = ProtoExpert.new("ringbridge.repeated", "Sent again", expert.group.SEQUENCE, expert.severity.NOTE),
  malformed = ProtoExpert.new("ringbridge.malformed", "Malformed", expert.group.MALFORMED, expert.severity.ERROR),
  unknown = ProtoExpert.new("ringbridge.unknown", "Unknown message", expert.group.UNDECODED, expert.severity.WARN),
}
plugin.experts = { experts.repeated, experts.malformed, experts.unknown }
plugin.prefs.leave = Pref.bool(
  "Leave openais and corosync 1 to Wireshark", false, "Packets that Wireshark's own corosync_totemsrp reads are left to it"
)

-- What packets tell about later ones. Wireshark reads packets in any order after the first time, so what was concluded is kept.
local known

local function forget()
  known = {
    conclusions = {}, shared = {}, senders = {}, clusters = {}, rings = {}, ring_names = {}, runs = {}, paths = {}, nodes = {},
    recent = { now = {}, before = {}, since = 0 }, time = nil,
  }
end
forget()
plugin.init = forget

-- After a day without clusters it is another recording.
local function note_time(pinfo)
  local time = pinfo.abs_ts
  if known.time and math.abs(time - known.time) > 86400 then
    local conclusions = known.conclusions
    forget()
    known.conclusions = conclusions
  end
  known.time = time
end

-- The packet that said the same within the last minute; without one, this is remembered.
local function recall(key, pinfo)
  local recent, time = known.recent, pinfo.abs_ts
  if time - recent.since > 60 then recent.before, recent.now, recent.since = recent.now, {}, time end
  local before = recent.now[key] or recent.before[key]
  if before and time - before.time < 60 then return before end
  recent.now[key] = { frame = pinfo.number, to = tostring(pinfo.net_dst), time = time }
  return nil
end

-- Of most packets nothing but their form is concluded: they have one conclusion together.
local function settled(conclusion)
  if not conclusion or conclusion.carried or conclusion.repeats or conclusion.knet then return conclusion end
  local key = table.concat({
    conclusion.form, conclusion.generation, tostring(conclusion.little), tostring(conclusion.digest),
    tostring(conclusion.has_envelope),
  }, " ")
  known.shared[key] = known.shared[key] or conclusion
  return known.shared[key]
end

local function reader(buffer, at, stop, little, protocol, tree)
  local names = names_of(protocol)
  return { buffer = buffer, at = at, stop = stop, little = little, names = names, tree = tree, values = {}, styles = {} }
end

-- Reads a message and shows it below an entry of its protocol.
local function read(message, buffer, at, stop, little, tree, caption)
  local item = tree and tree:add(protocols[message.protocol], buffer(at, stop - at))
  local s = reader(buffer, at, stop, little, message.protocol, item)
  s.message = message.name
  if item and caption then item:set_text(caption) end
  local failed = run(message.layout, s)
  if item then
    if s.payload_at then item:set_len(s.payload_at - at) elseif s.at > at then item:set_len(s.at - at) end
    if failed then item:add_proto_expert_info(experts.malformed, s.problem) end
  end
  s.item = item
  return not failed, s
end

local function byte(buffer, at) return buffer(at, 1):uint() end
local function word(buffer, at, little) return little and buffer(at, 2):le_uint() or buffer(at, 2):uint() end

-- Telling packets apart

-- Whether the sender is little-endian; nil where the mark of its byte order does not stand at `at`.
local function endian_detector(buffer, at)
  if buffer:len() < at + 2 then return nil end
  local mark = buffer(at, 2):uint()
  if mark == 0x22FF then return true elseif mark == 0xFF22 then return false end
  return nil
end

local function corosync3_order(buffer, at)
  if buffer:len() < at + 3 or byte(buffer, at + 2) ~= 3 then return nil end
  local magic = buffer(at, 2):uint()
  if magic == 0x70C0 then return true elseif magic == 0xC070 then return false end
  return nil
end

local function is_family(buffer, at, little)
  if buffer:len() < at + 2 then return false end
  local family = word(buffer, at, little)
  return family == 2 or family == 10
end

-- Whether an address family stands where openais 0.80 and later have the first one, by the type of the message.
local function has_addresses(buffer, kind, little)
  local length = buffer:len()
  if kind == 0 then return is_family(buffer, 28, little) end
  if kind == 1 then
    return is_family(buffer, 12, little) and is_family(buffer, 64, little)
      or is_family(buffer, 13, little) and is_family(buffer, 65, little)
  end
  local either = is_family(buffer, 12, little) or is_family(buffer, 13, little)
  if kind == 2 then return length >= 82 and either end
  if kind == 3 then return length ~= 148 and either end
  if kind == 4 then return is_family(buffer, 16, little) end
  return length >= 38 and is_family(buffer, 12, little)
end

-- openAIS of 2005 is told by lengths.
local function has_layout_of_2005(buffer, kind, little)
  local length = buffer:len()
  if kind == 0 then return length >= 42 and length <= 42 + 16 * 30 and (length - 42) % 16 == 0 end
  if kind == 2 or kind == 5 then return length == 16 end
  if kind == 3 then return length == 148 end
  if kind == 4 then return length == 480 end
  if length < 42 then return false end
  if byte(buffer, 1) == 1 then return endian_detector(buffer, 34) == little end
  local ok, s = read(kinds.single[3], buffer, 32, length, little)
  local sum = 0
  for _, piece in ipairs(s.values.msg_lens or {}) do sum = sum + piece end
  return ok and #s.values.msg_lens > 0 and sum <= s.payload_length
end

local function is_knet(buffer, expected)
  local length = buffer:len()
  if length <= 6 or byte(buffer, 0) ~= 1 then return false end
  local kind = byte(buffer, 1)
  if kind == 0 then
    if length <= 14 then return false end
    if expected == "corosync-3" then return true end
    local compress, bcast, count, number = byte(buffer, 8), byte(buffer, 10), byte(buffer, 11), byte(buffer, 12)
    return compress <= 7 and bcast <= 1 and number <= count and byte(buffer, 13) == 0
      and (number > 0 and count > 1 or number == 0 and count == 1)
      and (compress ~= 0 or number > 1 or corosync3_order(buffer, 14) ~= nil)
  end
  if kind == 0x81 or kind == 0x82 then return expected == "corosync-3" or length == 26 and byte(buffer, 25) <= 1 end
  if kind == 0x83 then return expected == "corosync-3" or length >= 9 and byte(buffer, 6) < 8 end
  return kind == 0x84 and (expected == "corosync-3" or length == 9)
end

-- What a datagram looks like: its form, and the sender's byte order. `expected` is what the sender spoke before.
local function totem_form(buffer, expected)
  if buffer:len() < 4 then return nil end
  local little = corosync3_order(buffer, 0)
  if little ~= nil then return "corosync-3", little end
  little = endian_detector(buffer, 2)
  if little == nil then return is_knet(buffer, expected) and "knet" or nil, true end
  local kind = byte(buffer, 0)
  if kind == 6 or kind == 7 then
    if buffer:len() == 12 or expected == "corosync-1" or expected == "corosync-2" then return "ring-test", little end
    return nil
  end
  if kind > 5 then return nil end
  if has_addresses(buffer, kind, little) then return "addressed", little end
  if has_layout_of_2005(buffer, kind, little) then return "totem-2005", little end
  if expected == "openais-0.80" or expected == "corosync-1" or expected == "corosync-2" then return "addressed", little end
  return expected == "totem-2005" and expected or nil, little
end

local function is_for_many(address)
  local first = address:match("^(%d+)%.")
  if first then return tonumber(first) >= 224 and tonumber(first) < 240 or address == "255.255.255.255" end
  return address:lower():match("^ff") ~= nil
end

-- openais 0.80 and corosync 1 write the same bytes: which of them it is, ports and casts tell; nil where nothing does.
local function told_generation(buffer, little, pinfo)
  local source, target = pinfo.src_port, pinfo.dst_port
  local swapped = (target % 256) * 256 + math.floor(target / 256)
  local below = (swapped - 1) % 65536
  if little and source == (below % 256) * 256 + math.floor(below / 256) then return "openais-0.80" end
  if little and source == (target - 1) % 65536 then return "corosync-1" end
  local kind = byte(buffer, 0)
  if kind == 0 or kind == 4 then return source == target and "corosync-1" or nil end
  if not is_for_many(tostring(pinfo.net_dst)) then return "corosync-1" end
  if kind ~= 1 or buffer:len() < 106 or byte(buffer, 1) ~= 2 then return nil end
  if buffer(98, 2):uint() ~= 0 then return "openais-0.80" end
  local name = 98 + 8 + 2 * word(buffer, 104, little) + 4
  if byte(buffer, 103) == 0 and buffer:len() >= name + 6 and buffer(name, 6):raw() == "syncv2" then return "corosync-1" end
  return nil
end
