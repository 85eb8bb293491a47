-- Rings

local function ring_of(values, generation)
  local ring = values.ring_id
  if not ring then return nil end
  local representative = ring.rep
  if type(representative) == "table" then representative = representative.nodeid end
  if type(representative) == "userdata" then representative = representative:uint() end
  return string.format("%.0f.%.0f", representative or 0, ring.seq or 0), ring.seq or 0
end

local function history(ring, generation)
  local key = (generation == "corosync-1" and "openais-0.80" or generation) .. " " .. ring
  local found = known.rings[key]
  if not found then
    found = { records = {}, key = key }
    known.rings[key] = found
    table.insert(known.ring_names, key)
    if #known.ring_names > 16 then known.rings[table.remove(known.ring_names, 1)] = nil end
  end
  return found
end

local window = 4096

-- The frame that brought the same message before; nil when it is new.
local function remember(ring, sequence, sender, content, is_in_stream, pinfo)
  local record = ring.records[sequence]
  if record and record.content == content and record.sender == sender then return record end
  ring.records[sequence] = {
    frame = pinfo.number, sender = sender, content = content, is_in_stream = is_in_stream, to = tostring(pinfo.net_dst),
  }
  ring.records[sequence - window] = nil
  return nil
end

local function are_adjacent(ring, first, second, sender)
  if second <= first or second - first >= 1024 then return false end
  for sequence = first + 1, second - 1 do
    local record = ring.records[sequence]
    if not record or record.sender == sender and record.is_in_stream then return false end
  end
  return true
end

-- The run of pieces that the piece at `place` goes on.
local function run_before(place, continuation)
  local nearest, older
  for index, run in ipairs(known.runs) do
    local last = run.last
    if last.sender == place.sender and run.fragmented == continuation and not run.has_end then
      if last.ring == place.ring then
        if place.sequence > last.sequence then
          if last.counter + 1 == place.counter then return index end
          if not nearest or last.sequence > known.runs[nearest].last.sequence then nearest = index end
        end
      elseif not older and last.layout == place.layout and last.ring_sequence < place.ring_sequence then
        older = index
      end
    end
  end
  if nearest and are_adjacent(place.ring, known.runs[nearest].last.sequence, place.sequence, place.sender) then return nearest end
  if older and place.sequence < 1024 then
    for _, run in ipairs(known.runs) do
      local last = run.last
      local is_nearer = last.sender == place.sender and last.ring == place.ring and last.sequence < place.sequence
      if is_nearer and not run.has_end then return nil end
    end
    for sequence = 1, place.sequence - 1 do
      if not place.ring.records[sequence] then return nil end
    end
    return older
  end
  return nil
end

local function add_piece(place, content, continuation, fragmented, starts_here, ends_here)
  local index = not starts_here and run_before(place, continuation)
  if index then
    local run = known.runs[index]
    run.parts[#run.parts + 1] = content
    run.last, run.fragmented, run.has_end = place, fragmented, ends_here
  else
    table.insert(known.runs, {
      first = place, last = place, continuation = continuation, fragmented = fragmented, parts = { content },
      has_start = starts_here, has_end = ends_here,
    })
    if #known.runs > 128 then table.remove(known.runs, 1) end
  end
end

-- Takes out the messages that have become whole.
local function take_whole(found)
  local index = 1
  while index <= #known.runs do
    local run = known.runs[index]
    local before = not run.has_start and run_before(run.first, run.continuation)
    if before and before ~= index then
      local earlier = known.runs[before]
      for _, content in ipairs(run.parts) do earlier.parts[#earlier.parts + 1] = content end
      earlier.last, earlier.fragmented, earlier.has_end = run.last, run.fragmented, run.has_end
      table.remove(known.runs, index)
      index = 1
    else
      index = index + 1
    end
  end
  index = 1
  while index <= #known.runs do
    local run = known.runs[index]
    if run.has_start and run.has_end then
      local last = run.last
      local content = table.concat(run.parts)
      table.insert(found, { content = content, sender = last.sender, generation = last.generation, little = last.little })
      table.remove(known.runs, index)
    else
      index = index + 1
    end
  end
end
