using Torc.Scripts.Compiling;

namespace Torc.Scripts.Mapping;

/// <summary>
/// The main loop that calls a map-reduce script's map, combine and reduce functions. It is written in Lua, so that it
/// is subject to the same time slices and memory limit as the script. Its chunk has no name, so errors are reported at
/// the script's own lines. A reducer merges a partial result by emitting its pairs again.
/// Its arguments are the script and the helpers of <see cref="MapReduceMachine"/>: take returns the next input, fill
/// continues reading a large table, put writes an output pair, and expose makes emit a global.
/// </summary>
internal static class Driver
{
    private const string Source = """
        local script, isMapping, take, fill, put, expose, fail = ...
        local type, values, combine = type, {}, nil

        local job = script()
        if type(job) ~= 'table' or type(job.map) ~= 'function' then
          fail('the script must return a table with a map function: return {map = function(key, value) emit(key, 1) end}')
        end
        for name, step in pairs(job) do
          if name ~= 'map' and name ~= 'combine' and name ~= 'reduce' or type(step) ~= 'function' then
            fail('the table that the script returns may only have the functions map, combine and reduce, but has ' .. tostring(name) .. ', a ' .. type(step))
          end
        end
        local map, reduce = job.map, job.reduce
        combine = job.combine

        local function emit(key, value)
          if value == nil then fail('emit takes a key and a value that is not nil') end
          local held = values[key]
          if held == nil then
            if type(key) ~= 'string' and (type(key) ~= 'number' or key ~= key) then fail('the key of emit must be a string or a number, but is ' .. tostring(key)) end
            if combine then values[key] = value else values[key] = {value} end
          elseif combine then
            value = combine(held, value, key)
            if value == nil then fail('combine must return a value') end
            values[key] = value
          else
            held[#held + 1] = value
          end
        end

        local isMapper = isMapping()
        local step = isMapper and map or emit
        if isMapper then expose(emit) end
        while true do
          local key, value, kind = take()
          while kind == true do kind = fill() end
          if key then step(key, value, kind) elseif key == nil then break end
        end

        if isMapper then
          for key, value in pairs(values) do
            if combine then
              while put(key, value) do end
            else
              for at = 1, #value do while put(key, value[at]) do end end
            end
          end
          return
        end

        for _, kind in ipairs({'number', 'string'}) do
          local keys = {}
          for key in pairs(values) do
            if type(key) == kind then keys[#keys + 1] = key end
          end
          table.sort(keys)
          for at = 1, #keys do
            local key = keys[at]
            local value = values[key]
            values[key] = nil
            if reduce then value = reduce(key, value) end
            while value ~= nil and put(key, value) do end
          end
        end
        """;

    public static Prototype Code { get; } = StatementCompiler.Compile(System.Text.Encoding.ASCII.GetBytes(Source), "");
}
