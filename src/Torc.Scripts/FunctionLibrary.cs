using System.Diagnostics.CodeAnalysis;
using Torc.Scripts.Compiling;
using Torc.Scripts.Running;

namespace Torc.Scripts;

/// <summary>A function that a library registered.</summary>
public sealed record ScriptFunction(string Name, string? Description, ScriptFlags Flags);

/// <summary>
/// A library of Lua functions, as loaded by <c>FUNCTION LOAD</c>. Each <see cref="ScriptMachine"/> runs the library's
/// code once, before its first call of one of the functions. The library's variables live as long as that machine, and
/// are not shared with other machines.
/// </summary>
public sealed class FunctionLibrary
{
    internal const string ChunkName = "user_function";

    private const string EngineName = "#!lua";
    private const string NameOption = "name=";
    private const string NameRule =
        "names can only contain letters, numbers, or underscores(_) and must be at least one character long";

    private FunctionLibrary(string name, byte[] source, Prototype code)
    {
        Name = name;
        Source = source;
        Code = code;
    }

    public string Name { get; }

    /// <summary>The source as it was loaded, header included.</summary>
    public ReadOnlyMemory<byte> Source { get; }

    /// <summary>The library's functions, sorted by name.</summary>
    public IReadOnlyList<ScriptFunction> Functions { get; private set; } = [];

    internal Prototype Code { get; }

    /// <summary>
    /// Compiles a library, and runs it on an idle machine to discover its functions. On failure,
    /// <paramref name="error"/> is the error reply for the client.
    /// </summary>
    public static bool TryLoad(
        ReadOnlySpan<byte> source, ScriptMachine machine, [NotNullWhen(true)] out FunctionLibrary? library,
        [NotNullWhen(false)] out string? error)
    {
        library = null;
        error = ReadName(source, out string name, out int headerLength);
        if (error is not null)
            return false;
        try
        {
            library = new FunctionLibrary(name, source.ToArray(), StatementCompiler.Compile(source[headerLength..].ToArray(), ChunkName));
        }
        catch (CompileError problem)
        {
            error = $"ERR Error compiling function: {problem.Message}";
            return false;
        }
        LoadedLibrary loaded = machine.Load(library);
        error = loaded.Error ?? (loaded.Functions.Count == 0 ? "ERR No functions registered" : null);
        if (error is not null)
        {
            library = null;
            return false;
        }
        library.Functions = [.. loaded.Functions.Values.Select(function => function.Description).OrderBy(function => function.Name, StringComparer.Ordinal)];
        return true;
    }

    /// <summary>
    /// Validates the name of a library or a function. Returns an error message, or null if the name is valid.
    /// </summary>
    internal static string? CheckName(string name, string subject) =>
        name.Length > 0 && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '_')
            ? null
            : $"{subject} {NameRule}";

    private static string? ReadName(ReadOnlySpan<byte> source, out string name, out int headerLength)
    {
        name = "";
        headerLength = 0;
        if (!ScriptHeader.TryRead(source, out ScriptHeader header))
            return "ERR Invalid library metadata";
        if (header.Length == 0)
            return "ERR Missing library metadata";
        headerLength = header.Length;
        string? given = null;
        foreach (string option in header.Options)
        {
            if (!option.StartsWith(NameOption, StringComparison.Ordinal))
                return $"ERR Invalid metadata value given: {option}";
            if (given is not null)
                return "ERR Invalid metadata value, name argument was given multiple times";
            given = option[NameOption.Length..];
        }
        if (given is null)
            return "ERR Library name was not given";
        name = given;
        if (CheckName(name, "Library") is { } problem)
            return $"ERR {problem}";
        return header.Engine.Equals(EngineName, StringComparison.OrdinalIgnoreCase) ? null : $"ERR Engine '{header.Engine[2..]}' not found";
    }
}
