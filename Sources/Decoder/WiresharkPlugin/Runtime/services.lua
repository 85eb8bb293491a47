-- What a cluster says

local function find(values, name)
  local value = values[name]
  if value ~= nil and (type(value) ~= "table") then return value end
  for _, inner in pairs(values) do
    if type(inner) == "table" then
      local found = find(inner, name)
      if found ~= nil then return found end
    end
  end
  return nil
end

-- The line of a message above totempg, as its summary wants it.
local function summary(message, s, sender)
  local line = message.name
  for _, part in ipairs(message.summary or {}) do
    local kind, prefix, name = part[1], part[2], part[3]
    if kind == "constant" then
      line = line .. prefix
    elseif kind == "sender" then
      line = line .. prefix .. string.format("%d", sender)
    elseif kind == "choice" then
      local value = find(s.values, prefix)
      if value ~= nil then line = line .. (value == 0 and name or part[4]) end
    elseif kind == "route" then
      local from, to = find(s.values, prefix), find(s.values, name)
      if from and to then line = line .. " (" .. from .. "→" .. (to == 0 and "all" or to) .. ")" end
    elseif kind == "list" then
      if s.values[name] then line = line .. prefix .. "{" .. table.concat(s.values[name], ",") .. "}" end
    else
      local value = find(s.values, name)
      if value ~= nil then
        local style = s.styles[name]
        if kind == "number" then
          line = line .. prefix .. string.format("%.0f", value)
        elseif kind == "label" or kind == "flags" and value ~= 0 then
          line = line .. prefix .. meaning(value, style)
        elseif kind == "text" and value then
          line = line .. prefix .. printable(value:raw())
        elseif kind == "size" then
          line = line .. prefix .. (value and value:len() or 0) .. " bytes"
        elseif kind == "bits" and value then
          local bits = {}
          for i = 0, value:len() - 1 do
            local octet = value(i, 1):uint()
            for bit = 0, 7 do
              if octet % 2 ^ (bit + 1) >= 2 ^ bit then bits[#bits + 1] = 8 * i + bit end
            end
          end
          line = line .. prefix .. "{" .. table.concat(bits, ",") .. "}"
        end
      end
    end
  end
  return line
end

local groups = { a = "a", sync = "sync", CMAN = "CMAN", syncv2 = "syncv2", ykd = "ykd" }
local unknown_names = { a = "service", sync = "sync", CMAN = "cman", syncv2 = "syncv2", ykd = "ykd" }

-- Which message of a group it is, by its first bytes.
local function carried_kind(group, generation, buffer, at, stop, little)
  local kind
  if group == "CMAN" then
    if generation == "corosync-2" or generation == "corosync-3" then generation = "corosync-1" end
    if stop - at > 0 and byte(buffer, at) ~= 0 then kind = 0 elseif stop - at > 16 then kind = byte(buffer, at + 16) end
    if kind == 0 and byte(buffer, at) == 0 then kind = nil end
  elseif group == "ykd" then
    kind = stop - at > 4 and 1 or 0
  elseif stop - at >= 16 then
    local has_size_first = generation == "openais-0.80" or generation == "corosync-1" or generation == "totem-2005"
    local range = buffer(at + (has_size_first and 8 or 0), 4)
    kind = little and range:le_uint() or range:uint()
  end
  local known_kinds = kinds[group .. " " .. generation]
  return known_kinds and kind and known_kinds[kind]
end

local function show_rest(s, protocol)
  if s.at >= s.stop then return end
  s.names = names_of(protocol)
  payload("trailing")(s)
end

-- A message between daemons of Pacemaker, if a message of CPG carries one: all its lengths fit.
local function show_pacemaker(buffer, at, stop, little, tree)
  local length = stop - at
  if length <= 592 then return end
  local function number(offset) return little and buffer(at + offset, 4):le_uint() or buffer(at + offset, 4):uint() end
  if number(8) ~= length or number(16) ~= 1 or number(number(28) == 0 and 584 or 588) ~= length - 592 then return end
  read(kinds.single[7], buffer, at, stop, little, tree, "Pacemaker")
end

-- A notice of groupd of RHEL 5, if a message of CPG is one: its length, its version and the ranges of its fields say so.
local function show_groupd(buffer, at, stop, little, tree)
  if stop - at ~= 64 then return end
  local function number(offset, size) return buffer(at + offset, size):le_uint() end
  if number(0, 4) ~= 1 or number(4, 4) ~= 0 or number(8, 4) ~= 0 then return end
  local type = number(12, 2)
  if type < 1 or type > 5 or type == 4 or number(14, 2) > 3 or number(24, 2) > 3 then return end
  read(kinds.single[8], buffer, at, stop, little, tree, "groupd")
end

-- A request of rgmanager, if a message of cman's port 177 is one.
local function show_rgmanager(buffer, start, at, stop, little, tree)
  if stop - at ~= 136 or buffer(start, 1):uint() ~= 177 or buffer(at + 16, 1):uint() ~= 4 then return end
  if buffer(at + 32, 3):uint() ~= 0x123abc or buffer(at + 40, 4):uint() ~= 0x138582 then return end
  read(kinds.single[9], buffer, at, stop, little, tree, "rgmanager")
end

-- A message of dlm_controld 4, if a message of CPG goes to one of its groups.
local function show_dlm_controld(buffer, start, at, stop, generation, tree)
  if at >= stop or (generation ~= "corosync-2" and generation ~= "corosync-3") then return end
  local group = buffer(start + 24, 13):raw()
  if group:sub(1, 7) ~= "dlm:ls:" and group ~= "dlm:controld\0" then return end
  read(kinds.single[10], buffer, at, stop, true, tree, "dlm_controld")
end

-- A whole message of the process groups.
local function show_carried(buffer, at, stop, little, generation, sender, tree)
  local group = "CMAN"
  if generation ~= "totem-2005" then
    local ok, header = read(kinds.single[4], buffer, at, stop, little, tree, "Group")
    if not ok then return "totempg.message" end
    local first = header.values.names and header.values.names[1]
    group = groups[first and first:raw() or ""]
    if not group then return "totempg.message" end
    at = header.payload_at
  end
  if at >= stop then return unknown_names[group] .. ".unknown" end
  local message = carried_kind(group, generation, buffer, at, stop, little)
  if not message then
    local name = unknown_names[group]
    local item = tree:add(protocols[name], buffer(at, stop - at))
    item:add_proto_expert_info(experts.unknown, "No message that " .. generation .. " has")
    local s = reader(buffer, at, stop, little, name, item)
    local header = kinds["unknown " .. generation][0]
    if group == "CMAN" then header = kinds["CMAN openais-0.80"][1] end
    if not run(header.layout, s) then show_rest(s, name) end
    return name .. ".unknown"
  end
  local ok, s = read(message, buffer, at, stop, little, tree)
  if ok then show_rest(s, message.protocol) end
  if ok and message.name == "cpg.mcast" then
    show_pacemaker(buffer, s.payload_at, stop, little, tree)
    show_dlm_controld(buffer, at, s.payload_at, stop, generation, tree)
    show_groupd(buffer, s.payload_at, stop, little, tree)
  elseif ok and message.name == "cman.data" then
    show_rgmanager(buffer, at, s.payload_at, stop, little, tree)
  end
  local line = summary(message, s, sender)
  if s.item then s.item:set_text(line) end
  return line
end
