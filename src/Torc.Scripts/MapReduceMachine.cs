using System.Text;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Scripts.Mapping;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts;

public enum MapReduceStep
{
    /// <summary>The script has used up its time slice. Let other work run, and then call Step again.</summary>
    Paused,

    /// <summary>The script has consumed all its input. Call Feed or EndInput.</summary>
    NeedsInput,
    Ended,
    Failed,
}

/// <summary>
/// Runs either the map or the reduce phase of a map-reduce script. A mapper takes rows (<see cref="MappedRows"/>), and
/// combines the pairs that the script emits into a partial result. A reducer combines such partial results, and writes
/// the pairs of the reply in key order. The machine runs no commands and shares no state, so any thread may run it, one
/// at a time. To cancel it, stop calling it.
/// </summary>
public sealed class MapReduceMachine
{
    private const int StepsPerSlice = 30_000;
    private const int ShownKeyBytesMax = 100;

    private static readonly LuaString Emit = LuaString.Constant("emit");

    private readonly CompiledScript _script;
    private readonly CommandBuffer _arguments = new();
    private readonly int _seed;
    private readonly RespProtocol? _replyProtocol;
    private readonly long _memoryBytesMax;
    private readonly ByteWriter _output = new();
    private readonly ValueWriter _writer;
    private readonly ValueReader _reader = new();
    private ScriptMachine? _lua;
    private ScriptStep _step;
    private ReadOnlyMemory<byte> _input, _key;
    private bool _needsInput, _isInputOver;

    /// <param name="firstArgument">
    /// The index in <paramref name="command"/> where <c>ARGV</c> begins. The arguments are copied.
    /// </param>
    /// <param name="replyProtocol">The RESP version of a reducer's reply, or null to create a mapper.</param>
    /// <param name="memoryBytesMax">
    /// The limit on the script's memory, and separately on the size of <see cref="Output"/>.
    /// </param>
    public MapReduceMachine(CompiledScript script, CommandBuffer command, int firstArgument, RespProtocol? replyProtocol, long memoryBytesMax, int seed)
    {
        (_script, _replyProtocol, _memoryBytesMax, _seed) = (script, replyProtocol, memoryBytesMax, seed);
        _writer = new ValueWriter(_output, replyProtocol, memoryBytesMax);
        for (int at = firstArgument; at < command.Count; at++)
            _arguments.Add(command[at]);
    }

    /// <summary>The encoded pairs. They are complete once the machine has ended.</summary>
    public ReadOnlySpan<byte> Output => _output.Written;

    /// <summary>The number of key-value pairs in <see cref="Output"/>.</summary>
    public int Pairs { get; private set; }

    /// <summary>After a failure: the error for the client, with the line of the script and the key that was being mapped.</summary>
    public string? Error { get; private set; }

    /// <summary>Whether the script failed because it exceeded the memory limit.</summary>
    public bool IsOutOfMemory { get; private set; }

    /// <summary>Supplies input, which must not be modified until the machine asks for more.</summary>
    public void Feed(ReadOnlyMemory<byte> input) => (_input, _needsInput) = (input, false);

    public void EndInput() => (_isInputOver, _needsInput) = (true, false);

    /// <summary>Runs for about half a millisecond.</summary>
    public MapReduceStep Step()
    {
        if (_lua is null)
        {
            _lua = new ScriptMachine(new ScriptLimits { StepsPerSlice = StepsPerSlice, StepsMax = long.MaxValue, MemoryBytesMax = _memoryBytesMax });
            // The driver is the Lua main loop that calls the script's functions. These are its native helpers.
            NativeBody[] helpers = [call => call.Return(_replyProtocol is null), Take, Fill, Put, ExposeEmit, call => throw new LuaError(call.Text(1))];
            _step = _lua.StartWithDriver(Driver.Code, _script, new ScriptArguments(_arguments, 0, 0, Seed: _seed), helpers);
        }
        else if (_step == ScriptStep.Paused)
        {
            _step = _lua.Continue();
        }
        if (_step is ScriptStep.CallsCommand or ScriptStep.AsksPermission)
            _step = _lua.Stop("a map-reduce script cannot call commands: pass what it needs in ARGS");
        if (_step == ScriptStep.Paused)
            return _needsInput ? MapReduceStep.NeedsInput : MapReduceStep.Paused;
        if (_step == ScriptStep.Ended)
            return MapReduceStep.Ended;
        string text = Encoding.UTF8.GetString(_lua.Reply[1..^2]);
        IsOutOfMemory = text.StartsWith($"ERR {LuaError.OutOfMemoryText}", StringComparison.Ordinal);
        Error = _key.IsEmpty ? text : $"{text} (key '{Encoding.UTF8.GetString(_key.Span[..Math.Min(_key.Length, ShownKeyBytesMax)])}')";
        return MapReduceStep.Failed;
    }

    private static int ExposeEmit(NativeCall call)
    {
        call.State.Globals[Emit] = call[1];
        return 0;
    }

    /// <summary>
    /// Passes the next input to the Lua driver. A mapper gets a row's key, value and type. A reducer gets a key, a
    /// value, and whether the value is a table that <see cref="Fill"/> still has to complete. If no input is available
    /// yet, the result is false and the script pauses. At the end of the input, it is nil.
    /// </summary>
    private int Take(NativeCall call)
    {
        _key = default;
        if (_input.IsEmpty)
        {
            _needsInput = !_isInputOver;
            call.ChargeCpuSteps(_needsInput ? int.MaxValue : 0);
            return _needsInput ? call.Return(false) : 0;
        }
        var from = new ByteReader(_input.Span);
        if (_replyProtocol is null)
        {
            var kind = (MappedKind)from.ReadByte();
            ReadOnlySpan<byte> key = from.ReadBlob();
            _key = _input.Slice(_input.Length - from.Remaining - key.Length, key.Length);
            call.Push(call.Heap.NewString(key));
            call.Push(MappedRows.ReadValue(ref from, kind, call.Heap));
            call.Push(MappedRows.LuaNameOf(kind));
        }
        else
        {
            call.Push(_reader.Begin(ref from, call.Heap));
            call.Push(_reader.Begin(ref from, call.Heap));
            call.Push(_reader.IsInProgress);
        }
        return EndRead(from, call);
    }

    /// <summary>
    /// Continues reading the table that <see cref="Take"/> returned. The Lua result is true if more remains.
    /// </summary>
    private int Fill(NativeCall call)
    {
        var from = new ByteReader(_input.Span);
        _reader.Continue(ref from, call.Heap);
        call.Push(_reader.IsInProgress);
        return EndRead(from, call);
    }

    private int EndRead(ByteReader from, NativeCall call)
    {
        _input = _input[^from.Remaining..];
        return from.Failed
            ? throw new LuaError("another node sent an invalid partial result: run the command again")
            : call.Return();
    }

    /// <summary>
    /// Writes a pair to the output. The Lua result is true if the pair is unfinished and the driver must call again.
    /// </summary>
    private int Put(NativeCall call)
    {
        if (!_writer.IsInProgress)
        {
            foreach (ref readonly LuaValue value in call.Arguments)
                _writer.Begin(value, call.Heap);
            Pairs++;
        }
        _writer.Continue(call.Heap);
        return call.Return(_writer.IsInProgress);
    }
}
