using System.Buffers;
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
    /// <summary>
    /// How many scripts from EVAL are kept, because a client may send a new one each time. Do not lower it, because
    /// programs may call that many by hash without handling NOSCRIPT.
    /// </summary>
    public const int EvaluatedMax = 2_000;

    /// <summary>How many stored scripts are kept compiled. The others are read from the store again.</summary>
    public const int StoredMax = 2_000;

    private const int HashLength = 40;

    /// <summary>Longer scripts are always hashed, so that <see cref="_recent"/> keeps little alive.</summary>
    private const int ComparedBytesMax = 64 << 10;

    private readonly RecentScripts _evaluated = new(EvaluatedMax), _stored = new(StoredMax);
    // Indexed by the length of the source, modulo the array's size.
    private readonly CompiledScript?[] _recent = new CompiledScript?[64];

    /// <summary>The function libraries as last read from the store.</summary>
    internal FunctionTable Functions { get; set; } = FunctionTable.Empty;

    internal GuestFunctions GuestFunctions { get; } = new();

    internal RunningScripts Running { get; } = new();

    public int Count => _evaluated.Count + _stored.Count;

    /// <summary>Finds the script that an argument of EVALSHA names.</summary>
    public bool TryFind(ReadOnlySpan<byte> hash, [NotNullWhen(true)] out CompiledScript? script)
    {
        Span<char> name = stackalloc char[HashLength];
        script = null;
        return hash.Length == HashLength && Ascii.ToLower(hash, name, out _) == OperationStatus.Done
            && TryFind(name, out script);
    }

    /// <summary>Searches in the direction in which <see cref="AddStored"/> may be moving the script.</summary>
    public bool TryFind(ReadOnlySpan<char> hash, [NotNullWhen(true)] out CompiledScript? script) =>
        _evaluated.TryFind(hash, out script) || _stored.TryFind(hash, out script);

    /// <summary>
    /// Finds a script by its source. It first compares the source with a recent script of that length, which is cheaper
    /// than hashing it.
    /// </summary>
    public bool TryFindText(ReadOnlySpan<byte> source, [NotNullWhen(true)] out CompiledScript? script)
    {
        script = Volatile.Read(ref _recent[source.Length % _recent.Length]);
        return (script is not null && script.Source.Span.SequenceEqual(source))
            || TryFind(ScriptHash.Compute(source), out script);
    }

    /// <summary>Records a use of a script that came with EVAL.</summary>
    public void AddEvaluated(CompiledScript script)
    {
        if (script.Source.Length <= ComparedBytesMax)
            Volatile.Write(ref _recent[script.Source.Length % _recent.Length], script);
        if (!TryFind(script.Hash, out _))
            _evaluated.Add(script);
    }

    /// <summary>Adds a script of the store, which scripts from EVAL cannot evict.</summary>
    public void AddStored(CompiledScript script)
    {
        _stored.Add(script);
        _evaluated.Remove(script.Hash);
    }

    public void Clear()
    {
        _evaluated.Clear();
        _stored.Clear();
        Array.Clear(_recent);
    }
}
