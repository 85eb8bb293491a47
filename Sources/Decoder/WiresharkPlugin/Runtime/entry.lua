-- Wireshark's side

-- Concludes what a datagram is; nil when it is no cluster's.
local function recognise(buffer, pinfo)
  local sender = tostring(pinfo.net_src) .. " " .. pinfo.dst_port
  local memory = known.senders[sender] or {}
  local form, little = totem_form(buffer, memory.generation)
  local conclusion = { form = form, little = little }
  if form == "addressed" then
    if buffer:len() >= 8 then memory.told = told_generation(buffer, little, pinfo) or memory.told end
    conclusion.generation = memory.told or "corosync-1"
  elseif form == "corosync-3" or form == "knet" then
    conclusion.generation = "corosync-3"
  elseif form == "ring-test" then
    conclusion.generation = "corosync-1"
  elseif form == "totem-2005" then
    conclusion.generation = form
  elseif begins_plain_envelope(buffer) then
    local inner = buffer(4):tvb()
    form, little = totem_form(inner, "corosync-2")
    if form ~= "addressed" and form ~= "ring-test" then return nil end
    local behind = form == "addressed" and memory.digest ~= 0 and digest_behind(inner, little)
    if behind and digest_sizes[behind] then memory.digest = behind end
    conclusion = { form = form, little = little, generation = "corosync-2", digest = memory.digest or 0, has_envelope = true }
  else
    local generation = cman_generation(buffer, pinfo)
    return generation and { form = "cman", generation = generation }
  end
  memory.generation = conclusion.generation
  known.senders[sender] = memory
  return conclusion
end

local function dissect(buffer, pinfo, tree)
  if buffer:len() < 4 then return false end
  local key = pinfo.number * 65536 + buffer:offset()
  local conclusion = known.conclusions[key]
  local is_first_time = conclusion == nil
  if is_first_time then
    note_time(pinfo)
    conclusion = recognise(buffer, pinfo) or false
    known.conclusions[key] = conclusion
  end
  if not conclusion then return false end
  if plugin.prefs.leave and conclusion.form == "addressed" and not conclusion.has_envelope then return false end
  local line
  if conclusion.form == "cman" then
    line = show_cman(conclusion, buffer, pinfo, tree, is_first_time)
  elseif conclusion.form == "knet" then
    line = show_knet(conclusion, buffer, pinfo, tree, is_first_time)
  else
    if conclusion.has_envelope then buffer = show_envelope(conclusion, buffer, conclusion.digest, tree) end
    if conclusion.form == "ring-test" then
      pinfo.cols.protocol = conclusion.generation
      local ok, s = read(kinds.single[1], buffer, 0, buffer:len(), conclusion.little, tree, "Totem: ring test")
      line = byte(buffer, 0) == 6 and "ring-test-active" or "ring-test-activate"
      if ok then line = line .. string.format(" ring %d begun by node %d", s.values.ring_number, s.values.nodeid_activator) end
    else
      line = show_totem(conclusion, buffer, conclusion.generation, conclusion.little, pinfo, tree, false, is_first_time)
    end
  end
  pinfo.cols.info = line
  if is_first_time then known.conclusions[key] = settled(conclusion) end
  return true
end

-- Other ports are found by what packets look like. On these, Wireshark would ask others first.
local ports = DissectorTable.get("udp.port")
local before_us = {}
function plugin.dissector(buffer, pinfo, tree)
  if dissect(buffer, pinfo, tree) then return buffer:len() end
  local other = before_us[pinfo.match_uint] or before_us[pinfo.dst_port] or before_us[pinfo.src_port]
  return other and other:call(buffer, pinfo, tree) or 0
end
for _, port in ipairs({ 5404, 5405, 6809 }) do
  before_us[port] = ports:get_dissector(port)
  ports:add(port, plugin)
end
plugin:register_heuristic("udp", dissect)
