-- Kernel cman

local generations = { "cman-2a", "cman-2b", "cman-3", "cman-4", "cman-5" }
local major_versions = { [3] = 3, [4] = 4, [5] = 5 }

local function is_short(generation) return generation <= 2 end
local function header_size(generation) return is_short(generation) and 16 or 20 end

-- The service manager's messages; programs of 2005 use the same port for their own.
local function is_service_manager(buffer, at)
  local length = buffer:len() - at
  if length < 16 or not kinds["cman-5"][0x200 + byte(buffer, at)] then return false end
  local kind = byte(buffer, at)
  -- Replies of which nobody sets the length.
  if kind == 4 or kind == 7 or kind == 9 or kind == 11 then return length == 16 end
  return length == 16 + buffer(at + 14, 2):le_uint()
end

local function cman_message(buffer, generation)
  local at, port = header_size(generation), byte(buffer, 0)
  local known_kinds = kinds[generations[generation]]
  local command = buffer:len() > at and byte(buffer, at) or 0
  if port <= 1 then return known_kinds[port * 256 + command] or known_kinds[-2] end
  if port == 2 and is_service_manager(buffer, at) then return known_kinds[0x200 + command] end
  return known_kinds[-1]
end

-- Which generations can have sent the packet, as a set by number; and whether it is only what a node that asks to join says of
-- itself.
local function cman_evidence(buffer, short)
  local all = short and { [1] = true, [2] = true } or { [3] = true, [4] = true, [5] = true }
  local at = short and 16 or 20
  if buffer:len() <= at then return all end
  if short and byte(buffer, 1) % 128 >= 32 then return { [2] = true } end
  local port, command, body = byte(buffer, 0), byte(buffer, at), buffer:len() - at
  if short and port == 0 and command == 1 then
    if body == 8 then return { [1] = true } elseif body == 4 then return { [2] = true } end
  elseif short and port == 1 and command == 15 and body > 1 then
    return { [2] = true }
  elseif not short and port == 1 and command == 13 then
    if body == 16 then return { [3] = true } elseif body == 8 then return { [4] = true, [5] = true } end
  elseif not short and port == 1 and command == 18 then
    return { [5] = true }
  elseif not short and port == 1 and command == 2 and buffer:len() >= at + 16 then
    local major = buffer(at + 12, 4):le_uint()
    for generation, version in pairs(major_versions) do
      if version == major then return { [generation] = true }, true end
    end
  end
  return all
end

local function common(first, second)
  local both = {}
  for generation in pairs(first) do both[generation] = second[generation] end
  return next(both) and both or nil
end

local function latest(set)
  local last
  for generation in pairs(set) do last = math.max(last or generation, generation) end
  return last
end

local known_flags = { 0x40, 0x10000, 0x20000, 0x80000, 0x100000, 0x200000, 0x400000 }
local function has_known_flags(value)
  for i = #known_flags, 1, -1 do
    if value % (2 * known_flags[i]) >= known_flags[i] then value = value - known_flags[i] end
  end
  return value == 0
end

local function cluster_number(name)
  local number = 0
  for i = 1, #name do
    local letter = name:byte(i)
    number = (number * 2 + (letter < 128 and letter or letter - 256)) % 65536
  end
  return number
end

-- Whether a packet of no known cluster is cman's: "fits", "odd" where only its flags speak against it, or nil.
local function plausible(buffer, generation, is_usual)
  if buffer:len() < header_size(generation) then return nil end
  local message = cman_message(buffer, generation)
  local ok, s = read(message, buffer, 0, buffer:len(), true)
  if not ok or message.name == "unknown" then return nil end
  local values = s.values
  if values.source_id < 0 or values.source_id > 4096 or values.target_id < 0 or values.target_id > 4096 then return nil end
  local flag_word = is_short(generation) and values.flags * 65536 or values.flags
  local swapped = buffer(8, 4):uint()
  local has_flags = has_known_flags(flag_word) or not is_short(generation) and has_known_flags(swapped)
  if message.name == "data" then
    return values.source_id > 0 and values.sequence > 0 and has_flags and is_usual and "fits" or nil
  end
  if message.name == "ack" and values.sequence ~= 0 then return nil end
  if message.name == "joinreq" and cluster_number(values.cluster_name:raw():match("^[^%z]*")) ~= values.cluster then return nil end
  if values.trailing then return nil end
  return has_flags and "fits" or "odd"
end

-- The generation of a packet of cman, from it and from what its cluster said before; nil for a packet that is none.
local function cman_generation(buffer, pinfo)
  local function key(short, port)
    local at = short and 2 or 6
    return (short and "short " or "long ") .. port .. " " .. buffer(at, 2):le_uint()
  end
  -- Of a header that is cut, only a known cluster tells whose it is.
  if buffer:len() < 20 then
    if buffer:len() >= 8 and known.clusters[key(false, pinfo.dst_port)] then return 5 end
    if buffer:len() < 16 then return buffer:len() >= 4 and known.clusters[key(true, pinfo.dst_port)] and 2 or nil end
  end
  local short, memory
  for _, candidate in ipairs({ false, true }) do
    if short == nil and buffer:len() >= (candidate and 16 or 20) then
      memory = known.clusters[key(candidate, pinfo.dst_port)]
      if memory then short = candidate end
    end
  end
  if short == nil then
    local is_usual = pinfo.src_port == 6809 and pinfo.dst_port == 6809
    local long = plausible(buffer, latest((cman_evidence(buffer, false))), is_usual)
    if long == "fits" then
      short = false
    elseif is_usual and plausible(buffer, latest((cman_evidence(buffer, true))), is_usual) == "fits" then
      short = true
    elseif long == "odd" then
      short = false
    else
      return nil
    end
  end
  local told, is_claim = cman_evidence(buffer, short)
  memory = memory or { possible = short and { [1] = true, [2] = true } or { [3] = true, [4] = true, [5] = true } }
  local candidates = common(told, memory.claim or memory.possible) or told
  if is_claim then
    local only = next(memory.possible) and not next(memory.possible, (next(memory.possible)))
    if not only and memory.possible[next(told)] then memory.claim = told end
  else
    memory.possible = common(memory.possible, told) or told
    if memory.claim and not memory.possible[next(memory.claim)] then memory.claim = nil end
  end
  if not short and buffer:len() > 21 and byte(buffer, 0) == 1 then
    local command = byte(buffer, 20)
    if command == 6 and byte(buffer, 21) == 2 then memory.claim = nil end
    if command == 1 then memory.possible = memory.claim or memory.possible end
  end
  known.clusters[key(short, pinfo.dst_port)] = memory
  known.clusters[key(short, pinfo.src_port)] = memory
  return latest(candidates)
end

-- What cman's messages say behind their names.
local cman_summaries = {
  ack = { { "number", "of ", "ack" }, { "number", " port ", "remote_port" } },
  listenreq = { { "number", "port ", "port" } },
  listenresp = { { "number", "port ", "port" }, { "choice", "listening", " not listening", " listening" } },
  portclosed = { { "number", "port ", "port" } },
  barrier = { { "label", "", "subcmd" }, { "text", " ", "name" } },
  joinreq = {
    { "text", "", "node_name" }, { "text", " cluster ", "cluster_name" }, { "number", " node ", "wanted_node_id" },
    { "number", " votes ", "votes" }, { "number", " expected ", "expected_votes" }, { "number", " config ", "config_version" },
  },
  leave = { { "label", "", "reason" } },
  hello = { { "number", "members ", "members" }, { "number", " generation ", "generation" }, { "flags", " ", "hello.flags" } },
  joinack = { { "label", "", "type" } },
  endtrans = {
    { "number", "generation ", "generation" }, { "number", " quorum ", "quorum" }, { "number", " votes ", "total_votes" },
    { "number", " new node ", "new_node_id" },
  },
  reconfig = { { "label", "", "param" }, { "number", " ", "value" } },
  starttrans = {
    { "label", "", "reason" }, { "number", " node ", "node_id" }, { "number", " generation ", "generation" },
    { "text", " ", "node_name" },
  },
  viewack = { { "label", "", "opinion" } },
  startack = { { "number", "generation ", "generation" }, { "number", " highest node ", "highest_node_id" } },
  nodedown = { { "number", "node ", "node_id" }, { "label", " ", "reason" } },
  data = { { "number", "port ", "target_port" }, { "number", " from port ", "source_port" }, { "size", " ", "data" } },
}
cman_summaries.nominate = cman_summaries.starttrans
local service_manager_summary = { { "label", "", "level" }, { "number", " event ", "sevent_id" } }

local function node_list(values)
  local ids = {}
  for i, entry in ipairs(values.entries) do ids[i] = entry.node_id end
  local line = "nodes {" .. table.concat(ids, ",") .. "}"
  if values.seqflags % 2 == 0 then line = line .. " continued" end
  if values.seqflags % 4 < 2 then line = line .. " to be continued" end
  return line
end

local function matches_groupd(buffer, at)
  if buffer:len() - at ~= 88 then return false end
  local kind, status, level = byte(buffer, at), byte(buffer, at + 1), buffer(at + 2, 2):le_uint()
  return kind >= 1 and kind <= 13 and status <= 3 and level < 4 and buffer(at + 4, 4):le_int() >= 0
end

local function matches_clvmd(buffer, at)
  local length = buffer:len() - at
  if length <= 16 or not labels.clvmd_commands[byte(buffer, at)] then return false end
  local stop = at + 16
  while stop < buffer:len() and byte(buffer, stop) ~= 0 do stop = stop + 1 end
  if stop == buffer:len() then return false end
  local present, wanted = buffer:len() - stop - 1, buffer(at + 12, 4):uint()
  return byte(buffer, at + 1) % 4 >= 2 or present == wanted or present == wanted + 1
end

local function show_cman(conclusion, buffer, pinfo, tree, is_first_time)
  local generation = conclusion.generation
  pinfo.cols.protocol = generations[generation]
  local message = cman_message(buffer, generation)
  local ok, s = read(message, buffer, 0, buffer:len(), true, tree, "cman: " .. message.name)
  local values, line = s.values, message.name:upper()
  if ok then
    local said = ""
    if values.entries then
      said = node_list(values)
    elseif message.name == "newcluster" then
      said = values.value and string.format("value 0x%X", values.value) or ""
    else
      local parts = cman_summaries[message.name] or message.name:match("^sm%-") and service_manager_summary
      if parts then said = summary({ name = "", summary = parts }, s, 0) end
    end
    local target = values.target_id == 0 and "all" or tostring(values.target_id)
    local sequence = values.sequence ~= 0 and " seq " .. values.sequence or ""
    line = line .. " " .. said .. (said ~= "" and " " or "") .. "(" .. values.source_id .. "→" .. target .. sequence .. ")"
    if message.name == "unknown" then s.item:add_proto_expert_info(experts.unknown) end
    if message.name == "data" and s.payload_at then
      local port, at = values.target_port, s.payload_at
      if port == 2 and matches_groupd(buffer, at) then
        read(kinds.single[5], buffer, at, buffer:len(), true, tree, "groupd")
      elseif port == 11 and matches_clvmd(buffer, at) then
        read(kinds.single[6], buffer, at, buffer:len(), true, tree, "clvmd")
      end
    end
    if is_first_time and values.sequence ~= 0 then
      local body = buffer(header_size(generation)):raw()
      local key = table.concat({ tostring(pinfo.net_src), values.sequence, values.target_port, body }, " ")
      local before = recall(key, pinfo)
      if before then conclusion.repeats = "repeats frame " .. before.frame end
    end
  end
  s.item:set_text("cman: " .. line)
  if conclusion.repeats then s.item:add_proto_expert_info(experts.repeated, conclusion.repeats) end
  return line
end
