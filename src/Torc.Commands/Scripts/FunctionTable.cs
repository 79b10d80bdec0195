using System.Diagnostics.CodeAnalysis;
using Torc.Core.Rows;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>All function libraries, as of one version of the row that stores them.</summary>
internal sealed class FunctionTable
{
    public static readonly FunctionTable Empty = new(Version.None, []);

    /// <summary>Function names are case-insensitive, unlike library names.</summary>
    public static readonly StringComparer NameComparer = StringComparer.OrdinalIgnoreCase;

    private readonly Dictionary<string, (FunctionLibrary Library, ScriptFunction Function)> _functions = new(NameComparer);
    private readonly Dictionary<FunctionLibrary, byte[]> _hashes = [];

    public FunctionTable(Version version, IReadOnlyList<FunctionLibrary> libraries)
    {
        Version = version;
        Libraries = libraries;
        foreach (FunctionLibrary library in libraries)
        {
            _hashes[library] = ScriptStore.Bytes(ScriptHash.Compute(library.Source.Span));
            foreach (ScriptFunction function in library.Functions)
                _functions[function.Name] = (library, function);
        }
    }

    /// <summary>The version of the row from which the libraries were read.</summary>
    public Version Version { get; }

    /// <summary>The libraries, sorted by name.</summary>
    public IReadOnlyList<FunctionLibrary> Libraries { get; }

    public int FunctionCount => _functions.Count;

    /// <summary>The hash of the source of one of the libraries, in hexadecimal digits.</summary>
    public ReadOnlySpan<byte> HashOf(FunctionLibrary library) => _hashes[library];

    public bool TryFind(string name, [NotNullWhen(true)] out FunctionLibrary? library, [NotNullWhen(true)] out ScriptFunction? function)
    {
        bool exists = _functions.TryGetValue(name, out (FunctionLibrary Library, ScriptFunction Function) found);
        (library, function) = found;
        return exists;
    }

    /// <summary>
    /// Builds the table from the stored hash, reusing the compiled libraries whose source has not changed.
    /// </summary>
    public static FunctionTable Read(Version version, ReadOnlySpan<byte> packed, FunctionTable before)
    {
        var libraries = new List<FunctionLibrary>();
        using var machine = new ScriptMachine(new ScriptLimits());
        var known = before.Libraries.ToDictionary(static library => library.Source.ToArray(), BytesComparer.Instance);
        var sources = new ElementReader(RowKind.Hash, packed, 0);
        while (sources.MoveNext())
        {
            byte[] source = sources.Value.ToArray();
            FunctionLibrary? library = known.GetValueOrDefault(source);
            if (library is not null || FunctionLibrary.TryLoad(source, machine, out library, out _))
                libraries.Add(library);
        }
        return new FunctionTable(version, [.. libraries.OrderBy(static library => library.Name, StringComparer.Ordinal)]);
    }
}
