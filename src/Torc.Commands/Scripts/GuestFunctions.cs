using System.Collections.Concurrent;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>
/// Lets an FCALL run at the home of its keys, with exactly the library that the client's node has read. The call names
/// its function as <c>name | 0 | hash of the library</c>, or with the library's source in place of the hash if the home
/// lacks it. The home never uses its own view of the libraries, which may be older or newer. Thread-safe.
/// </summary>
internal sealed class GuestFunctions
{
    /// <summary>An envelope limits each library to 256 KiB.</summary>
    private const int LibrariesMax = 128;

    private const byte Separator = 0;

    private readonly ConcurrentDictionary<string, FunctionTable> _byHash = new(StringComparer.Ordinal);

    /// <summary>Returns the arguments to send for a call whose libraries are pinned and have its function.</summary>
    public static CommandBuffer Encode(Request call, bool withSource)
    {
        var functions = (FunctionTable)call.PinnedCode!;
        bool exists = functions.TryFind(call.Arguments[1].Text(), out FunctionLibrary? library, out _);
        Check.That(exists);
        ReadOnlySpan<byte> code = withSource ? library!.Source.Span : functions.HashOf(library!);
        var arguments = new CommandBuffer();
        arguments.Add(call.Arguments[0]);
        arguments.Add([.. call.Arguments[1], Separator, .. code]);
        for (int index = 2; index < call.Arguments.Count; index++)
            arguments.Add(call.Arguments[index]);
        return arguments;
    }

    /// <summary>Returns the name of the function in an argument from <see cref="Encode"/>.</summary>
    public static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> argument) =>
        argument.IndexOf(Separator) is >= 0 and int end ? argument[..end] : argument;

    /// <summary>Pins the library of a call from another node. Returns false if this node does not have it.</summary>
    public bool TryPin(Request call)
    {
        ReadOnlySpan<byte> code = call.Arguments[1][(call.Arguments[1].IndexOf(Separator) + 1)..];
        bool isSource = code.StartsWith("#!"u8);
        string hash = isSource ? ScriptHash.Compute(code) : code.Text();
        call.PinnedCode = _byHash.GetValueOrDefault(hash) ?? (isSource ? Load(hash, code) : null);
        return call.PinnedCode is not null;
    }

    private FunctionTable? Load(string hash, ReadOnlySpan<byte> source)
    {
        using var machine = new ScriptMachine(new ScriptLimits());
        if (!FunctionLibrary.TryLoad(source, machine, out FunctionLibrary? library, out _))
            return null;
        if (_byHash.Count >= LibrariesMax)
            _byHash.Clear();
        return _byHash[hash] = new FunctionTable(Version.None, [library]);
    }
}
