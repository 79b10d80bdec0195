using Torc.Scripts.Compiling;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// The library functions that call back into the script, such as table.sort and string.gsub. They are written in Lua,
/// so that a callback can wait for a command, pause or reach the step limit like any other script code. Their chunk has
/// no name, so errors are reported at the script's own lines.
/// </summary>
internal sealed class Prelude
{
    private const string Source = """
        local scan, join, slice, fail, isAnchored, compile, toInteger = ...

        local function replaceOne(replacement, start, next, ...)
          if not start then return end
          if type(replacement) == 'table' then return start, next, replacement[(...)] end
          return start, next, (replacement(...))
        end

        local function replace(text, pattern, replacement, limit)
          local parts, at, count, size = {}, 1, 0, #text
          limit = limit or size + 1
          while count < limit do
            local start, next, value = replaceOne(replacement, scan(text, pattern, at))
            if not start then break end
            count = count + 1
            if start > at then parts[#parts + 1] = slice(text, at, start - 1) end
            if not value then
              value = slice(text, start, next - 1)
            elseif type(value) ~= 'string' and type(value) ~= 'number' then
              fail('invalid replacement value (a ' .. type(value) .. ')')
            end
            parts[#parts + 1] = value
            at = next
            if next == start then
              parts[#parts + 1] = slice(text, start, start)
              at = start + 1
            end
            if at > size + 1 or isAnchored(pattern) then break end
          end
          if at <= size then parts[#parts + 1] = slice(text, at, size) end
          return join(parts), count
        end

        local function isLess(a, b) return a < b end

        local function sortRange(t, low, high, less)
          while low < high do
            if less(t[high], t[low]) then t[low], t[high] = t[high], t[low] end
            if high - low == 1 then return end
            local middle = (low + high - (low + high) % 2) / 2
            if less(t[middle], t[low]) then
              t[middle], t[low] = t[low], t[middle]
            elseif less(t[high], t[middle]) then
              t[middle], t[high] = t[high], t[middle]
            end
            if high - low == 2 then return end
            local pivot = t[middle]
            t[middle], t[high - 1] = t[high - 1], t[middle]
            local left, right = low, high - 1
            while true do
              left = left + 1
              while less(t[left], pivot) do
                if left > high then fail('invalid order function for sorting') end
                left = left + 1
              end
              right = right - 1
              while less(pivot, t[right]) do
                if right < low then fail('invalid order function for sorting') end
                right = right - 1
              end
              if right < left then break end
              t[left], t[right] = t[right], t[left]
            end
            t[high - 1], t[left] = t[left], t[high - 1]
            if left - low < high - left then
              sortRange(t, low, left - 1, less)
              low = left + 1
            else
              sortRange(t, left + 1, high, less)
              high = left - 1
            end
          end
        end

        local function sort(t, less) sortRange(t, 1, #t, less or isLess) end

        local function forEach(t, visit)
          for key, value in pairs(t) do
            local result = visit(key, value)
            if result ~= nil then return result end
          end
        end

        local function forEachItem(t, visit)
          for index = 1, #t do
            local result = visit(index, t[index])
            if result ~= nil then return result end
          end
        end

        local function load(read, name)
          local parts = {}
          while true do
            local part = read()
            if part == nil or part == '' then break end
            if type(part) ~= 'string' then return nil, 'reader function must return a string' end
            parts[#parts + 1] = part
          end
          return compile(join(parts), name or '=(load)')
        end

        local function insert(t, position, value)
          position = toInteger(position)
          for at = #t, position, -1 do rawset(t, at + 1, rawget(t, at)) end
          rawset(t, position, value)
        end

        local function remove(t, position)
          position = toInteger(position)
          local last, removed = #t, rawget(t, position)
          for at = position, last - 1 do rawset(t, at, rawget(t, at + 1)) end
          rawset(t, last, nil)
          return removed
        end

        return replace, sort, forEach, forEachItem, load, insert, remove
        """;

    private static readonly Prototype Compiled = StatementCompiler.Compile(System.Text.Encoding.ASCII.GetBytes(Source), "");

    private readonly LuaValue[] _functions = new LuaValue[7];

    public Prelude(LuaState state)
    {
        Next = new NativeFunction(state.Heap, BaseLibrary.Next);
        IpairsNext = new NativeFunction(state.Heap, BaseLibrary.IpairsNext);
    }

    public NativeFunction Next { get; }

    public NativeFunction IpairsNext { get; }

    public LuaValue Replace => _functions[0];

    public LuaValue Sort => _functions[1];

    public LuaValue ForEach => _functions[2];

    public LuaValue ForEachItem => _functions[3];

    public LuaValue Load => _functions[4];

    public LuaValue Insert => _functions[5];

    public LuaValue Remove => _functions[6];

    /// <summary>Runs the source, passing it the native helpers, and stores the functions that it returns.</summary>
    public void Run(LuaState state, Calls calls, Interpreter interpreter)
    {
        LuaValue Native(NativeBody body) => new NativeFunction(state.Heap, body);
        LuaThread thread = state.Thread;
        LuaValue[] arguments =
        [
            new LuaClosure(state.Heap, Compiled), Native(PatternLibrary.Scan), Native(TableLibrary.Concat), Native(StringLibrary.Slice),
            Native(Fail), Native(call => call.Return(PatternLibrary.IsAnchored(call.Text(1).Bytes))), Native(BaseLibrary.LoadString),
            Native(call => call.Return(call.Integer(1))),
        ];
        thread.EnsureStack(arguments.Length);
        arguments.CopyTo(thread.Stack.AsSpan());
        state.StepsLeft = int.MaxValue;
        state.Signal = Signal.None;
        calls.Call(0, arguments.Length - 1, new Destination(0, _functions.Length));
        interpreter.Run();
        Base.Check.That(state.Signal == Signal.End);
        thread.Stack.AsSpan(0, _functions.Length).CopyTo(_functions);
        thread.Clear();
    }

    /// <summary>Raises an error at the script line that called the library function.</summary>
    private static int Fail(NativeCall call)
    {
        LuaState state = call.State;
        int level = 1;
        while (state.Thread.Depth > level && state.Thread.Frames[state.Thread.Depth - level].Closure?.Prototype.ChunkName.Length == 0)
            level++;
        throw new LuaError(state.LocationPrefix(level) + call.Text(1), ErrorPosition.None);
    }
}
