using System.Diagnostics.CodeAnalysis;
using Torc.Node;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts;
using Torc.Scripts.Mapping;

namespace Torc.Commands.MapReduce;

/// <summary>
/// The arguments of <c>TORC.MAPREDUCE RUN</c>. Each node parses them separately and caps them by its own settings.
/// </summary>
internal sealed class MapReduceCall
{
    private const int ScriptAt = 2, PrefixAt = 3;
    private const int ScriptBytesMax = 256 << 10, NameBytesMax = 100;
    private const long MemoryBytesMin = 1 << 20;

    private readonly CommandBuffer _arguments;
    private string _memoryLimit = "mapreduce-memory-max";
    private int _firstArgument;

    private MapReduceCall(CommandBuffer arguments, NodeOptions options)
    {
        _arguments = arguments;
        _firstArgument = arguments.Count;
        Prefix = arguments[PrefixAt].ToArray();
        (TimeoutMs, MemoryBytesMax) = (options.MapReduceTimeoutMs, options.MapReduceMemoryBytesMax);
    }

    public byte[] Prefix { get; }

    public string? Name { get; private set; }

    /// <summary>The TYPE filter, or null for all supported types.</summary>
    public MappedKind? Kind { get; private set; }

    public int TimeoutMs { get; private set; }

    /// <summary>
    /// The name of the setting or option that determined <see cref="TimeoutMs"/>, for error messages.
    /// </summary>
    public string TimeoutSource { get; private set; } = "mapreduce-timeout-ms";

    public long MemoryBytesMax { get; private set; }

    /// <summary>Describes the memory limit and its source, for error messages.</summary>
    public string MemoryLimitText => $"{MemoryBytesMax} bytes ({_memoryLimit})";

    public static bool TryRead(
        CommandBuffer arguments, NodeOptions options, [NotNullWhen(true)] out MapReduceCall? call,
        [NotNullWhen(false)] out string? error)
    {
        call = new MapReduceCall(arguments, options);
        error = arguments[ScriptAt].Length > ScriptBytesMax
            ? $"ERR a map-reduce script is limited to {ScriptBytesMax} bytes; pass data in ARGS instead"
            : null;
        for (int at = PrefixAt + 1; at < call._firstArgument && error is null; at += 2)
        {
            if (arguments[at].Is("ARGS"u8))
                call._firstArgument = at + 1;
            else if (call.ReadOption(arguments[at], at + 1 < arguments.Count ? arguments[at + 1] : default) is { } expected)
                error = $"ERR syntax error at argument {at}: expected {expected}";
        }
        return error is null;
    }

    /// <summary>Compiles the script and creates an interpreter for it.</summary>
    /// <param name="replyProtocol">The client's protocol for the reduce phase, or null for the map phase.</param>
    public bool TryCreateInterpreter(RespProtocol? replyProtocol, int seed, [NotNullWhen(true)] out MapReduceMachine? machine, [NotNullWhen(false)] out string? error)
    {
        machine = CompiledScript.TryCompile(_arguments[ScriptAt], out CompiledScript? script, out error)
            ? new MapReduceMachine(script, _arguments, _firstArgument, replyProtocol, MemoryBytesMax, seed)
            : null;
        return machine is not null;
    }

    public string ErrorOf(MapReduceMachine failed) =>
        failed.IsOutOfMemory
            ? $"ERR the map-reduce job needs more than {MemoryLimitText}; emit less data, or merge values with combine"
            : failed.Error!;

    /// <summary>Parses one option. Returns null on success, or a description of the expected input.</summary>
    private string? ReadOption(ReadOnlySpan<byte> option, ReadOnlySpan<byte> value)
    {
        bool isNumber = ArgumentText.TryInteger(value, out long number);
        if (option.Is("NAME"u8))
        {
            if (value.Length is 0 or > NameBytesMax)
                return $"a NAME of 1 to {NameBytesMax} bytes";
            Name = value.Text();
        }
        else if (option.Is("TYPE"u8))
        {
            string wanted = value.Length < NameBytesMax ? value.Text().ToLowerInvariant() : "";
            Kind = Enum.GetValues<MappedKind>().Cast<MappedKind?>().FirstOrDefault(kind => MappedRows.NameOf(kind!.Value) == wanted);
            return Kind is null ? $"a TYPE: {string.Join(", ", Enum.GetValues<MappedKind>().Select(MappedRows.NameOf))}" : null;
        }
        else if (option.Is("TIMEOUT"u8))
        {
            if (!isNumber || number < 1)
                return "a TIMEOUT of at least 1 ms";
            (TimeoutMs, TimeoutSource) = number < TimeoutMs ? ((int)number, "TIMEOUT") : (TimeoutMs, TimeoutSource);
        }
        else if (option.Is("MEMORY"u8))
        {
            if (!isNumber || number < MemoryBytesMin)
                return $"a MEMORY of at least {MemoryBytesMin} bytes";
            (MemoryBytesMax, _memoryLimit) = number < MemoryBytesMax ? (number, "MEMORY") : (MemoryBytesMax, _memoryLimit);
        }
        else
        {
            return "NAME, TYPE, TIMEOUT, MEMORY or ARGS";
        }
        return null;
    }
}
