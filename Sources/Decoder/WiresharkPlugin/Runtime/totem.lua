-- Totem

local function address_number(range) return range and range:uint() or 0 end

-- The node id that a processor says of itself.
local function node_of(address)
  if not address then return 0 end
  if type(address.addr) == "userdata" then return address_number(address.addr) end
  if type(address.addr) == "table" then return address.addr[1] and address.addr[1].nodeid or 0 end
  return address.nodeid or 0
end

local function processors(list)
  local ids = {}
  for _, address in ipairs(list or {}) do ids[#ids + 1] = string.format("%.0f", node_of(address)) end
  return "{" .. table.concat(ids, ",") .. "}"
end

local function totem_line(kind, values, ring)
  if kind == 0 then
    local seq, token_seq, aru = values.seq % 2 ^ 32, values.token_seq % 2 ^ 32, values.aru % 2 ^ 32
    local line = string.format("%s seq %.0f token_seq %.0f aru %.0f", ring, seq, token_seq, aru)
    local holder = values.aru_addr
    if type(holder) == "userdata" then holder = holder:uint() end
    if holder ~= 0 then line = line .. string.format(" held down by %.0f", holder) end
    if (values.backlog or 0) ~= 0 then line = line .. string.format(" backlog %.0f", values.backlog) end
    if values.fcc ~= 0 then line = line .. string.format(" fcc %.0f", values.fcc) end
    if values.retrans_flg ~= 0 then line = line .. " recovering" end
    if #values.rtr_list > 0 then
      local wanted = {}
      for i, item in ipairs(values.rtr_list) do wanted[i] = string.format("%.0f", item.seq) end
      line = line .. " asks for {" .. table.concat(wanted, ",") .. "}"
    end
    return line
  elseif kind == 3 then
    local leave = values.nodeid == 0 and string.format("LEAVE of node %.0f ", node_of(values.system_from)) or ""
    local proc, failed = processors(values.proc_list), processors(values.failed_list)
    return string.format("%sproc %s failed %s ring_seq %.0f", leave, proc, failed, values.ring_seq)
  elseif kind == 4 then
    local members = processors(values.addr)
    return string.format("%s token_seq %.0f members %s filled %d", ring, values.token_seq, members, values.memb_index)
  end
  return ring
end

local function mcast_line(values, ring, sender) return string.format("%s seq %.0f from %.0f", ring, values.seq % 2 ^ 32, sender) end

local function place_of(values, generation, little)
  local ring, ring_sequence = ring_of(values, generation)
  local found = history(ring, generation)
  return {
    ring = found, ring_sequence = ring_sequence, layout = found.key:match("^%S*"),
    sender = node_of(values.system_from or values.source),
    sequence = values.seq % 2 ^ 32, counter = values.this_seqno, generation = generation, little = little,
  }, ring
end

-- Concludes, when it is seen for the first time, what an mcast completes: messages in it, and messages put together.
local function conclude(conclusion, packet, place, pinfo)
  local at, pieces = packet.payload_at, packet.values.msg_lens
  local sum = 0
  for _, length in ipairs(pieces) do sum = sum + length end
  local has_exact_lengths = place.generation == "corosync-2" or place.generation == "corosync-3"
  if sum > packet.payload_length or has_exact_lengths and sum ~= packet.payload_length then return end
  for i, length in ipairs(pieces) do
    local starts_here = i > 1 or packet.values.continuation == 0
    local ends_here = i < #pieces or packet.values.fragmented == 0
    if starts_here and ends_here then
      table.insert(conclusion.carried, {
        at = at, length = length, sender = place.sender, generation = place.generation, little = place.little,
      })
    else
      local content = length > 0 and packet.buffer(at, length):raw() or ""
      local continuation = starts_here and 0 or packet.values.continuation
      local fragmented = ends_here and 0 or packet.values.fragmented
      add_piece(place, content, continuation, fragmented, starts_here, ends_here)
      if ends_here then take_whole(conclusion.carried) end
    end
    at = at + length
  end
  take_whole(conclusion.carried)
end

local function note_repetition(conclusion, record, pinfo, is_recovery)
  local to = tostring(pinfo.net_dst)
  local why = is_recovery and "recovery" or record.to == to and "retransmission"
    or is_for_many(to) and "copy on another ring" or "copy for another receiver"
  conclusion.repeats = conclusion.repeats or (why .. ": repeats frame " .. record.frame)
end

local function payload_of(s) return s.payload_length > 0 and s.buffer(s.payload_at, s.payload_length):raw() or "" end

-- What an mcast carries, shown.
local function show_pieces(conclusion, outer, at, stop, place, pinfo, tree, is_new, is_first_time)
  if at >= stop then return "" end
  local ok, packet = read(kinds.single[3], outer.buffer, at, stop, place.little, tree, "Process groups")
  if is_first_time and ok and is_new then conclude(conclusion, packet, place, pinfo) end
  local lines = {}
  for _, carried in ipairs(conclusion.carried) do
    local line
    if carried.content then
      if #carried.content > 0 then
        local whole = ByteArray.new(carried.content, true):tvb("Reassembled message")
        line = show_carried(whole, 0, whole:len(), carried.little, carried.generation, carried.sender, tree)
      end
    else
      local stop = carried.at + carried.length
      line = show_carried(outer.buffer, carried.at, stop, carried.little, carried.generation, carried.sender, tree)
    end
    lines[#lines + 1] = line
  end
  if #lines == 0 then return "" end
  local shown = table.concat(lines, "; ", 1, math.min(4, #lines))
  return ": " .. shown .. (#lines > 4 and "; and " .. #lines - 4 .. " more" or "")
end

local function show_mcast(conclusion, s, generation, little, pinfo, tree, is_copy, is_first_time)
  local place, ring = place_of(s.values, generation, little)
  local line = mcast_line(s.values, ring, place.sender)
  local is_recovery = s.values.encapsulated == 1
  if is_first_time then
    conclusion.carried = {}
    if not is_copy then
      local record = remember(place.ring, place.sequence, place.sender, payload_of(s), not is_recovery, pinfo)
      if record then note_repetition(conclusion, record, pinfo) else conclusion.is_new = true end
    end
  end
  if not is_recovery then
    return line .. show_pieces(conclusion, s, s.payload_at, s.stop, place, pinfo, tree, conclusion.is_new, is_first_time)
  end
  -- A message of the old ring in one of the new ring.
  local at = s.payload_at
  local mark
  if generation == "corosync-3" then mark = corosync3_order(s.buffer, at) else mark = endian_detector(s.buffer, at + 2) end
  local inner = reader(s.buffer, at, s.stop, mark ~= false, "totem", s.item)
  if group("recovered", kinds["totem " .. generation][1].layout)(inner) then
    s.item:add_proto_expert_info(experts.malformed, inner.problem)
    return line
  end
  local recovered = inner.values.recovered
  local old, old_ring = place_of(recovered, generation, inner.little)
  line = line .. " recovers " .. mcast_line(recovered, old_ring, old.sender)
  if is_first_time and conclusion.is_new then
    local record = remember(old.ring, old.sequence, old.sender, payload_of(inner), true, pinfo)
    if record then
      note_repetition(conclusion, record, pinfo, old.ring ~= place.ring)
      conclusion.is_new_inside = false
    else
      conclusion.is_new_inside = true
    end
  end
  local is_new = conclusion.is_new_inside
  return line .. show_pieces(conclusion, inner, inner.payload_at, inner.stop, old, pinfo, tree, is_new, is_first_time)
end

-- A message of the single ring protocol.
local function show_totem(conclusion, buffer, generation, little, pinfo, tree, is_copy, is_first_time)
  pinfo.cols.protocol = generation
  local place = generation == "corosync-3" and 3 or 0
  local kind = place < buffer:len() and byte(buffer, place)
  local message = kinds["totem " .. generation][kind]
  if not message then
    tree:add_proto_expert_info(experts.unknown, "Totem has no message " .. tostring(kind))
    return "unknown"
  end
  local ok, s = read(message, buffer, 0, buffer:len(), little, tree, "Totem: " .. message.name)
  if not ok then return message.name end
  local line
  if kind == 1 then
    line = show_mcast(conclusion, s, generation, little, pinfo, tree, is_copy, is_first_time)
  else
    local ring = ring_of(s.values, generation)
    line = totem_line(kind, s.values, ring)
    if kind == 0 and is_first_time and not is_copy then
      local sender = s.values.nodeid or tostring(pinfo.net_src)
      local family = generation == "corosync-1" and "openais-0.80" or generation
      local key = table.concat({ family, ring, sender, s.values.token_seq }, " ")
      local before = recall(key, pinfo)
      if before then
        local is_same = before.to == tostring(pinfo.net_dst)
        local why = is_same and "token sent again, first in frame " or "copy on another ring: repeats frame "
        conclusion.repeats = why .. before.frame
      end
    end
  end
  s.item:set_text("Totem: " .. message.name .. " " .. line)
  if conclusion.repeats then s.item:add_proto_expert_info(experts.repeated, conclusion.repeats) end
  return message.name .. " " .. line
end
