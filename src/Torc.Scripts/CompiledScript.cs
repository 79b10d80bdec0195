using System.Diagnostics.CodeAnalysis;
using Torc.Protocols.Resp;
using Torc.Scripts.Compiling;

namespace Torc.Scripts;

/// <summary>
/// A compiled Lua script. It is immutable, so several interpreters can run it concurrently. Hosts cache it by its
/// <see cref="Hash"/>.
/// </summary>
public sealed class CompiledScript
{
    internal const string ChunkName = "user_script";

    private const string EngineName = "#!lua";
    private const string FlagsOption = "flags=";

    private CompiledScript(Prototype code, string hash, ScriptFlags flags, bool hasHeader, byte[] source)
    {
        Code = code;
        Hash = hash;
        Flags = flags;
        HasHeader = hasHeader;
        Source = source;
    }

    /// <summary>The SHA-1 hash that identifies the script in EVALSHA.</summary>
    public string Hash { get; }

    public ScriptFlags Flags { get; }

    /// <summary>
    /// Whether the script starts with a <c>#!lua</c> line. A script without one declares no flags, so restrictions
    /// depend on the commands that it actually runs.
    /// </summary>
    public bool HasHeader { get; }

    public ReadOnlyMemory<byte> Source { get; }

    internal Prototype Code { get; }

    /// <summary>
    /// Compiles a script. On failure, <paramref name="error"/> is the error reply for the client, including the error
    /// code.
    /// </summary>
    public static bool TryCompile(
        ReadOnlySpan<byte> source, [NotNullWhen(true)] out CompiledScript? script,
        [NotNullWhen(false)] out string? error, Dialect? dialect = null)
    {
        script = null;
        ScriptFlags flags = ScriptFlags.None;
        if (!ScriptHeader.TryRead(source, out ScriptHeader header))
            error = "ERR Invalid script shebang";
        else
            error = header.Length > 0 ? ReadFlags(header, dialect ?? Dialect.Redis, out flags) : null;
        if (error is not null)
            return false;
        try
        {
            Prototype code = StatementCompiler.Compile(source[header.Length..].ToArray(), ChunkName);
            script = new CompiledScript(code, ScriptHash.Compute(source), flags, header.Length > 0, source.ToArray());
            return true;
        }
        catch (CompileError problem)
        {
            error = $"ERR Error compiling script (new function): {problem.Message}";
            return false;
        }
    }

    private static string? ReadFlags(in ScriptHeader header, Dialect dialect, out ScriptFlags flags)
    {
        flags = ScriptFlags.None;
        if (header.Engine != EngineName)
            return dialect.UnknownEngineError(header.Engine[2..]);
        foreach (string option in header.Options)
        {
            if (!option.StartsWith(FlagsOption, StringComparison.Ordinal))
                return $"ERR Unknown lua shebang option: {option}";
            foreach (string name in option[FlagsOption.Length..].Split(',', StringSplitOptions.RemoveEmptyEntries))
            {
                if (!ScriptFlagNames.TryParse(name, out ScriptFlags flag))
                    return $"ERR Unexpected flag in script shebang: {name}";
                flags |= flag;
            }
        }
        return null;
    }
}
