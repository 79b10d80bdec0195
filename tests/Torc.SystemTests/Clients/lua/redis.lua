-- The client matrix checks for redis-lua. Reads one check name per line, and prints one answer per line.
-- This script has the same name as the library, so its own folder is removed from the module search path.
package.path = package.path:gsub("%./%?%.lua;?", "")
local redis = require("redis")

local _, name, port = arg[1], arg[2], tonumber(arg[3])
local client
local keys = {}
for index = 0, 299 do
    keys[#keys + 1] = ("matrix:{%d}:%d"):format(index % 100, index)
end
local cross_slot_keys = { unpack(keys, 1, 20) }
local same_slot_keys = { keys[1], keys[101], keys[201] }

local function count(list, predicate)
    local number = 0
    for index, item in ipairs(list) do
        if predicate(item, index) then
            number = number + 1
        end
    end
    return number
end

local function count_correct(subset, values)
    return count(subset, function(key, index) return values[index] == "value of " .. key end)
end

local function increments(prefix)
    local replies = client:pipeline(function(pipeline)
        for index = 1, 50 do
            pipeline:set(prefix .. index, index)
            pipeline:incr(prefix .. index)
        end
    end)
    local number = 0
    for index = 1, 50 do
        number = number + (replies[2 * index] == index + 1 and 1 or 0)
    end
    return number
end

local checks = {
    connect = function()
        client = redis.connect("127.0.0.1", port)
        return client:ping() and "connected"
    end,
    write = function() return count(keys, function(key) return client:set(key, "value of " .. key) end) end,
    read = function()
        return count(keys, function(key) return client:get(key) == "value of " .. key end)
    end,
    dbsize = function() return client:dbsize() end,
    scan = function()
        -- The cursor stays a string, because Lua would round a number with that many digits.
        local cursor, found, distinct, seen = "0", 0, 0, {}
        repeat
            local page = client:scan(cursor, { count = 7 })
            cursor = page[1]
            for _, key in ipairs(page[2]) do
                found = found + 1
                distinct = distinct + (seen[key] and 0 or 1)
                seen[key] = true
            end
        until cursor == "0"
        return found .. " " .. distinct
    end,
    keys = function() return #client:keys("matrix:*") end,
    mget = function() return count_correct(cross_slot_keys, client:mget(cross_slot_keys)) end,
    ["mget-slot"] = function() return count_correct(same_slot_keys, client:mget(same_slot_keys)) end,
    pipeline = function() return increments(name .. ":pipeline:") end,
    ["pipeline-slot"] = function() return increments(name .. ":{pipeline}:") end,
    expire = function()
        client:psetex(name .. ":brief", 100, "x")
        return client:setex(name .. ":mortal", 100, "x") and "OK"
    end,
    ttl = function() return client:ttl(name .. ":mortal") end,
    gone = function()
        os.execute("sleep 0.2")
        return client:get(name .. ":brief") or "gone"
    end,
    error = function()
        client:set(name .. ":word", "x")
        return client:incr(name .. ":word")
    end,
    flush = function()
        client:flushall()
        return client:dbsize()
    end,
}

for line in io.lines() do
    local done, answer = pcall(checks[line] or function() return "no such check" end)
    io.write((done and "" or "error: ") .. tostring(answer):gsub("\n", " "), "\n")
    io.flush()
end
