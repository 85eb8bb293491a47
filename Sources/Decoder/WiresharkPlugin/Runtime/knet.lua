-- knet

local knet_names = { [0] = "data", [0x81] = "ping", [0x82] = "pong", [0x83] = "pmtud", [0x84] = "pmtud-reply" }

-- Which messages of a node another one has already, by their numbers.
local knet_window = 4096

local function knet_path(values, pinfo)
  local source, target = tostring(pinfo.net_src), tostring(pinfo.net_dst)
  known.nodes[source] = values.node
  local key = values.node .. " " .. (known.nodes[target] or target)
  known.paths[key] = known.paths[key] or { frames = {}, parts = {} }
  return known.paths[key]
end

local function knet_look_up(path, number)
  if path.highest then
    local ahead = (number - path.highest + 32768) % 65536 - 32768
    if ahead <= 0 and ahead > -knet_window then return path.frames[number % knet_window] end
    if ahead > 0 and ahead < knet_window then
      for step = 1, ahead do path.frames[(path.highest + step) % knet_window] = nil end
    else
      path.frames = {}
    end
  end
  path.highest = number
  return nil
end

-- A ping may say that its sender began anew.
local function take_ping(values, pinfo)
  local path, number = knet_path(values, pinfo), values.seq_num
  if values.timed ~= 0 then
    if number == path.last_timed then return end
    path.last_timed = number
    if number == 0 then path.frames, path.parts, path.highest = {}, {}, nil end
    return
  end
  if number ~= path.last_untimed then
    path.last_untimed = number
    if not path.has_data then path.frames, path.parts = {}, {} end
    path.has_data = false
  end
  knet_look_up(path, number)
end

-- Whether a data packet is new, and the message that it completes.
local function take_knet(conclusion, values, content, pinfo)
  local path, number = knet_path(values, pinfo), values.seq_num
  path.has_data = true
  local before = knet_look_up(path, number)
  if before then
    conclusion.knet, conclusion.repeats = "copy", "duplicate knet packet: repeats frame " .. before
    return
  end
  if values.frag_num > 1 then
    conclusion.knet = "part"
    -- What newer messages have overtaken never becomes whole.
    for other in pairs(path.parts) do
      if (path.highest - other) % 65536 > 32 then path.parts[other] = nil end
    end
    local parts = path.parts[number] or { count = 0, wanted = values.frag_num }
    path.parts[number] = parts
    if values.frag_seq < 1 or values.frag_seq > parts.wanted or parts.wanted ~= values.frag_num then
      path.parts[number] = nil
      return
    end
    if not parts[values.frag_seq] then
      parts[values.frag_seq] = content
      parts.count = parts.count + 1
    end
    if parts.count < parts.wanted then return end
    conclusion.message, path.parts[number] = table.concat(parts), nil
  end
  conclusion.knet = "whole"
  path.frames[number % knet_window] = pinfo.number
end

local function show_knet(conclusion, buffer, pinfo, tree, is_first_time)
  pinfo.cols.protocol = "corosync-3"
  local little = true
  if byte(buffer, 1) == 0x83 and buffer:len() >= 9 then
    little = math.abs(word(buffer, 7, true) - buffer:len()) <= math.abs(word(buffer, 7, false) - buffer:len())
  end
  local ok, s = read(kinds.single[2], buffer, 0, buffer:len(), little, tree, "knet")
  local values = s.values
  local name = knet_names[byte(buffer, 1)] or "unknown"
  if not ok then return name end
  if name == "ping" or name == "pong" then
    if name == "ping" and is_first_time then take_ping(values, pinfo) end
    return string.format("%s link %d seq %d%s", name, values.link, values.seq_num, values.timed == 0 and " untimed" or "")
  elseif name ~= "data" then
    return string.format("%s link %d size %d", name, values.link, values.size)
  end
  if is_first_time then take_knet(conclusion, values, payload_of(s), pinfo) end
  local line = "data seq " .. values.seq_num
  if values.frag_num > 1 then line = line .. " fragment " .. values.frag_seq .. " of " .. values.frag_num end
  local message
  if conclusion.message then
    message = ByteArray.new(conclusion.message, true):tvb("Reassembled knet message")
  elseif values.frag_num <= 1 and s.payload_length > 0 then
    message = buffer(s.payload_at, s.payload_length):tvb()
  end
  if conclusion.repeats and conclusion.knet == "copy" then s.item:add_proto_expert_info(experts.repeated, conclusion.repeats) end
  if message and values.compress ~= 0 then
    local inflated = values.compress == 1 and message().uncompress and message():uncompress("Decompressed knet message")
    message = inflated and inflated:tvb() or nil
  end
  if not message then return line end
  local order = corosync3_order(message, 0)
  if order == nil then return line end
  return show_totem(conclusion, message, "corosync-3", order, pinfo, tree, conclusion.knet == "copy", is_first_time)
end

-- corosync 2 puts a header in front of packets that are not encrypted, and maybe a digest behind them

local digest_sizes = { [0] = true, [16] = true, [20] = true, [32] = true, [48] = true, [64] = true }

-- How many bytes of digest stand behind the message; nil when the message does not tell.
local function digest_behind(buffer, little)
  local message = kinds["totem corosync-2"][byte(buffer, 0)]
  if not message then return nil end
  local ok, s = read(message, buffer, 0, buffer:len(), little)
  if not ok then return nil end
  if message.name ~= "mcast" then return buffer:len() - s.at end
  if s.values.encapsulated == 1 then
    local order = endian_detector(buffer, s.payload_at + 2)
    if order == nil then return nil end
    ok, s = read(message, buffer, s.payload_at, buffer:len(), order)
    if not ok then return nil end
    little = order
  end
  local whole, packet = read(kinds.single[3], buffer, s.payload_at, buffer:len(), little)
  if not whole then return nil end
  local sum = 0
  for _, length in ipairs(packet.values.msg_lens) do sum = sum + length end
  return packet.payload_length - sum
end

local function show_envelope(conclusion, buffer, digest, tree)
  local body = buffer:len() - 4 - digest
  local item = tree:add(protocols.security, buffer())
  item:set_text("Security: nothing is encrypted" .. (digest > 0 and "; a digest stands behind the packet" or ""))
  local s = reader(buffer, 0, buffer:len(), true, "security", item)
  run({ u8("cipher_type", HEX), u8("hash_type", HEX), u8("pad0", PADDING), u8("pad1", PADDING), bytes("data", body) }, s)
  if digest > 0 then bytes("hmac", digest)(s) end
  return buffer(4, body):tvb()
end

local function begins_plain_envelope(buffer)
  if buffer:len() < 12 then return false end
  local prefix = buffer(0, 4):uint()
  local is_plain = prefix == 0xFEFE0000 or prefix == 0xFFFF0000 or prefix == 0
  return is_plain and byte(buffer, 4) <= 7 and endian_detector(buffer, 6) ~= nil
end
