-- Cluster protocols for Wireshark and tshark: kernel cman, Totem of openais and corosync, knet, and what they carry.
-- Written by `ringbridge wireshark-plugin` from the layouts that its decoder reads with. Do not edit: write it anew.
-- Needs Wireshark 4.0 or later.

local LITTLE, BIG = "little", "big"
local labels, layouts, messages, kinds, fields = {}, {}, {}, {}, {}

-- How fields are shown.
local HEX, TEXT, ADDRESS = { hex = true }, { text = true }, { address = true }
local HARDWARE, PADDING = { hardware = true }, { padding = true }
local function named(list) return { names = list } end
local function flags(list) return { flags = list } end

-- A reader `s` has: the bytes `s.buffer`, from `s.at` to `s.stop`; `s.little`, the sender's byte order; `s.values`, the values of
-- the structure at hand; `s.names`, the fields below its name; `s.tree`, where they are shown, or nil where they are only read.
-- A step of a layout reads on, and returns true when it cannot: then `s.problem` says why.

-- The fields below a name, which are looked up once.
local function names_below(prefix)
  return setmetatable({}, {
    __index = function(self, name)
      if name == 1 then return nil end
      local full = prefix .. "." .. name
      local node = names_below(full)
      rawset(node, 1, fields[full])
      rawset(self, name, node)
      return node
    end,
  })
end
local roots = {}
local function names_of(protocol)
  roots[protocol] = roots[protocol] or names_below(protocol)
  return roots[protocol]
end

local function run(steps, s)
  for i = 1, #steps do
    if steps[i](s) then return true end
  end
  return false
end

local function truncated(s, name, needed)
  s.problem = string.format("truncated: %s at byte %d needs %d bytes, %d are left", name, s.at, needed, s.stop - s.at)
  return true
end

local function flag_names(list, value)
  local found, rest = {}, value
  local masks = {}
  for mask in pairs(list) do masks[#masks + 1] = mask end
  table.sort(masks)
  for _, mask in ipairs(masks) do
    if value % (2 * mask) >= mask then
      found[#found + 1] = list[mask]
      rest = rest - mask
    end
  end
  if rest ~= 0 or #found == 0 then found[#found + 1] = string.format("0x%X", rest) end
  return table.concat(found, ",")
end

-- What a number means: its name, the names of its flags, or the number.
local function meaning(value, style)
  if style and style.names then return style.names[value] or tostring(value) end
  if style and style.flags then return flag_names(style.flags, value) end
  return tostring(value)
end

-- Text up to its first NUL. What is no text is written as the decoder does it.
local characters = {
  "[\194-\223][\128-\191]", "\224[\160-\191][\128-\191]", "\237[\128-\159][\128-\191]", "[\225-\239][\128-\191][\128-\191]",
  "\240[\144-\191][\128-\191][\128-\191]", "\244[\128-\143][\128-\191][\128-\191]", "[\241-\243][\128-\191][\128-\191][\128-\191]",
}
-- Unicode's control characters and separators, and the format characters that hide text or change its direction.
local controls = {
  "\194[\128-\159\173]", "\216\156", "\225\160\142", "\226\128[\139-\143\168-\174]", "\226\129[\160-\164\166-\175]", "\239\187\191",
  "\239\191[\185-\187]", "\243\160[\128\129][\128-\191]",
}
local function printable(text)
  text = text:match("^[^%z]*")
  local plain = text
  for _, control in ipairs(controls) do plain = plain:gsub(control, "\1") end
  for _, character in ipairs(characters) do plain = plain:gsub(character, "?") end
  if not plain:find("[^\32-\126]") then return text end
  text = text:gsub("\\", "\\\\")
  return (text:gsub("[^\32-\126]", function(c) return string.format("\\x%02x", c:byte()) end))
end

local function show_number(s, name, range, value, little, style)
  local field = s.names[name][1]
  if not field then return end
  local item
  if field.kind == "string" then
    item = s.tree:add(field.proto, range, tostring(value))
  elseif field.wide then
    -- Other dialects have a number of another kind here.
    item = s.tree:add(field.proto, range, field.wide(value))
  elseif little then
    item = s.tree:add_le(field.proto, range)
  else
    item = s.tree:add(field.proto, range)
  end
  local twin = field.also and (field.also[s.message] or field.also[""])
  if twin then
    local other = little and s.tree:add_le(twin, range) or s.tree:add(twin, range)
    other.hidden = true
  end
  if style and (style.flags or (style.names and style.names[value] and not field.is_named)) then
    item:append_text(" (" .. meaning(value, style) .. ")")
  end
end

local function number(size, is_signed)
  return function(name, order, style)
    if type(order) == "table" then order, style = nil, order end
    return function(s)
      local at = s.at
      if s.stop - at < size then return truncated(s, name, size) end
      local range = s.buffer(at, size)
      local little = s.little
      if order then little = order == LITTLE end
      local value
      if size == 8 then
        value = is_signed and (little and range:le_int64() or range:int64()) or (little and range:le_uint64() or range:uint64())
      elseif is_signed then
        value = little and range:le_int() or range:int()
      else
        value = little and range:le_uint() or range:uint()
      end
      s.at = at + size
      local plain = size == 8 and value:tonumber() or value
      s.values[name] = plain
      if style then s.styles[name] = style end
      if s.tree then show_number(s, name, range, size == 8 and value or plain, little, style) end
      return false
    end
  end
end
local u8, u16, u32, u64 = number(1), number(2), number(4), number(8)
local i8, i16, i32, i64 = number(1, true), number(2, true), number(4, true), number(8, true)

-- Lengths: numbers, or functions of what was read before.
local function value_at(s, path)
  if type(path) == "string" then return s.values[path] end
  local values = s.values
  for i = 1, #path - 1 do values = values[path[i]] end
  return values[path[#path]]
end
local function of(path)
  return function(s)
    local value = value_at(s, path)
    return type(value) == "table" and (value[s.index] or 0) or value
  end
end
local function up_to(count) return function(s) return math.min(count, s.stop - s.at) end end
local function rest(total, path) return function(s) return total - value_at(s, path) end end
local function part(less, by, path)
  return function(s)
    local count = (value_at(s, path) - less) / by
    return count % 1 == 0 and count or -1
  end
end
local function filler(multiple, path) return function(s) return (multiple - value_at(s, path) % multiple) % multiple end end
local function product(first, second) return function(s) return first(s) * second(s) end end
local function length_of(s, rule) return type(rule) == "function" and rule(s) or rule end

local function show_bytes(s, name, range, style)
  local field = s.names[name][1]
  if not field then return end
  if style and style.address then
    if field.kind ~= "string" then
      s.tree:add(field.proto, range)
    elseif range:len() == 4 then
      s.tree:add(field.proto, range, tostring(range:ipv4()))
    else
      s.tree:add(field.proto, range, tostring(range:ipv6()))
    end
  elseif style and style.text then
    s.tree:add(field.proto, range, printable(range:raw()))
  elseif field.kind == "string" then
    s.tree:add(field.proto, range, tostring(range:bytes()):lower())
  else
    s.tree:add(field.proto, range)
  end
end

local function bytes(name, rule, style)
  return function(s)
    local length = length_of(s, rule)
    if length < 0 or s.stop - s.at < length then return truncated(s, name, length) end
    local range = length > 0 and s.buffer(s.at, length) or nil
    s.values[name] = range or false
    s.at = s.at + length
    if s.tree and range then show_bytes(s, name, range, style) end
    return false
  end
end

local function text(name, limit)
  return function(s)
    local at = s.at
    local stop = at
    while stop < s.stop and s.buffer(stop, 1):uint() ~= 0 do stop = stop + 1 end
    if stop == s.stop then
      s.problem = string.format("unterminated text: %s at byte %d", name, at)
      return true
    elseif stop - at > limit then
      s.problem = string.format("out of bounds: %s at byte %d is %d, the limit is %d", name, at, stop - at, limit)
      return true
    end
    local range = s.buffer(at, stop + 1 - at)
    s.values[name] = range
    s.at = stop + 1
    if s.tree then show_bytes(s, name, range, TEXT) end
    return false
  end
end

local function payload(name)
  return function(s)
    local length = s.stop - s.at
    s.values[name] = length > 0 and s.buffer(s.at, length) or false
    s.payload_at, s.payload_length = s.at, length
    s.at = s.stop
    if s.tree and length > 0 then show_bytes(s, name, s.values[name]) end
    return false
  end
end

-- A structure, or an element of a list, with an entry of its own in the tree.
local function inside(s, name, caption, steps)
  local values, names, tree, start = s.values, s.names, s.tree, s.at
  local own = {}
  s.values, s.names = own, names[name]
  local item
  if tree and start < s.stop then
    -- In other dialects it is a number, and Wireshark has one type for a name.
    local field, range = s.names[1], s.buffer(start, s.stop - start)
    item = field and field.kind == "none" and tree:add(field.proto, range) or tree:add(range, caption)
    item:set_text(caption)
    s.tree = item
  end
  local failed = run(steps, s)
  if item then item:set_len(s.at - start) end
  s.values, s.names, s.tree = values, names, tree
  return failed, own
end

local function group(name, steps)
  return function(s)
    local failed, own = inside(s, name, name, steps)
    s.values[name] = own
    return failed
  end
end

local function list(name, steps, rule)
  return function(s)
    local count = rule and length_of(s, rule) or math.huge
    if rule and (count < 0 or count > s.stop - s.at) then return truncated(s, name, count) end
    local elements = {}
    s.values[name] = elements
    while #elements < count and (rule or s.at < s.stop) do
      local start = s.at
      local failed, own = inside(s, name, name .. "[" .. #elements .. "]", steps)
      elements[#elements + 1] = own
      if failed then return true end
      if not rule and s.at == start then return truncated(s, name, 1) end
    end
    return false
  end
end

local function numbers(step, name, rule)
  return function(s)
    local count, elements = length_of(s, rule), {}
    if count < 0 or count > s.stop - s.at then return truncated(s, name, count) end
    for i = 1, count do
      if step(s) then return true end
      elements[i] = s.values[name]
    end
    s.values[name] = elements
    return false
  end
end

local function again(step, name, rule)
  return function(s)
    local all = {}
    for i = 1, length_of(s, rule) do
      s.index = i
      if step(s) then return true end
      all[i] = s.values[name]
    end
    s.values[name] = all
    return false
  end
end

local function choose(path, cases, otherwise)
  return function(s)
    local steps = cases[value_at(s, path)]
    -- Values that mean the same are written once.
    if type(steps) == "number" then steps = cases[steps] end
    return run(steps or otherwise, s)
  end
end

local function where_set(path, bit, steps, otherwise)
  return function(s) return run(value_at(s, path) % (2 * bit) >= bit and steps or otherwise, s) end
end

local function where_more(steps, otherwise)
  return function(s) return run(s.at < s.stop and steps or otherwise, s) end
end

local function refused(s, path)
  local name = type(path) == "table" and path[#path] or path
  s.problem = string.format("invalid: %s is %s", name, tostring(value_at(s, path)))
  return true
end
local function at_most(limit, path) return function(s) return value_at(s, path) > limit and refused(s, path) end end
local function one_of(values, path)
  local accepted = {}
  for _, value in ipairs(values) do accepted[value] = true end
  return function(s) return not accepted[value_at(s, path)] and refused(s, path) end
end

-- Fields, in the protocols that their names begin with.
local protocol_fields = {}
local function field(name, kind, shown, meanings)
  local make = ProtoField[kind]
  local caption = name:match("[^.]*$")
  local proto
  if kind == "none" or kind == "string" or kind == "bytes" or kind == "ipv4" then
    proto = make(name, caption)
  else
    proto = make(name, caption, shown or base.DEC, meanings)
  end
  local function wide(value) return Int64.new(type(value) == "number" and value or value:tonumber()) end
  fields[name] = { proto = proto, kind = kind, is_named = meanings ~= nil, wide = kind == "int64" and wide or nil }
  local protocol = name:match("^[^.]*")
  protocol_fields[protocol] = protocol_fields[protocol] or {}
  table.insert(protocol_fields[protocol], proto)
end

-- Wireshark has one type for a name: that of its own field is found by trying.
local twins = {}
local function also(name, message, theirs)
  for _, kind in ipairs({ "uint32", "int32", "uint64", "uint16", "int8", "uint8" }) do
    if not twins[theirs] then
      local ok, proto = pcall(ProtoField[kind], theirs, name, base.DEC)
      if ok then
        twins[theirs] = proto
        table.insert(protocol_fields.totem, proto)
      end
    end
  end
  fields[name].also = fields[name].also or {}
  fields[name].also[message] = twins[theirs]
end
