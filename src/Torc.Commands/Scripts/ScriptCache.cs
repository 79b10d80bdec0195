using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>
/// A node's cache of compiled scripts and functions. The sources from <c>SCRIPT LOAD</c> and <c>FUNCTION LOAD</c> are
/// stored for all nodes in the <see cref="ScriptStore"/>.
/// </summary>
public sealed class ScriptCache
{
    /// <summary>Bounds the cache, because a client may send a different script with every EVAL.</summary>
    private const int ScriptsMax = 2_000;

    private const int HashLength = 40;

    private readonly ConcurrentDictionary<string, CompiledScript> _scripts = new(StringComparer.Ordinal);
    private readonly ConcurrentQueue<string> _order = new();
    // Indexed by the length of the source, modulo the array's size.
    private readonly CompiledScript?[] _recent = new CompiledScript?[64];

    /// <summary>The function libraries as last read from the store.</summary>
    internal FunctionTable Functions { get; set; } = FunctionTable.Empty;

    internal RunningScripts Running { get; } = new();

    public int Count => _scripts.Count;

    /// <summary>Finds the script that an argument of EVALSHA names.</summary>
    public bool TryFind(ReadOnlySpan<byte> hash, [NotNullWhen(true)] out CompiledScript? script)
    {
        Span<char> name = stackalloc char[HashLength];
        script = null;
        return hash.Length == HashLength && Ascii.ToLower(hash, name, out _) == OperationStatus.Done
            && _scripts.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name, out script);
    }

    public bool TryFind(string hash, [NotNullWhen(true)] out CompiledScript? script) => _scripts.TryGetValue(hash, out script);

    /// <summary>
    /// Finds a script by its source. It first compares the source with a recent script of that length, which is cheaper
    /// than hashing it.
    /// </summary>
    public bool TryFindText(ReadOnlySpan<byte> source, [NotNullWhen(true)] out CompiledScript? script)
    {
        script = Volatile.Read(ref _recent[source.Length % _recent.Length]);
        return (script is not null && script.Source.Span.SequenceEqual(source)) || TryFind(ScriptHash.Compute(source), out script);
    }

    public void Add(CompiledScript script)
    {
        Volatile.Write(ref _recent[script.Source.Length % _recent.Length], script);
        if (!_scripts.TryAdd(script.Hash, script))
            return;
        _order.Enqueue(script.Hash);
        if (_scripts.Count > ScriptsMax && _order.TryDequeue(out string? oldest))
            _scripts.TryRemove(oldest, out _);
    }

    public void Clear()
    {
        _scripts.Clear();
        _order.Clear();
    }
}
