namespace Torc.Scripts.Compiling;

/// <summary>An error in compiling Lua source. The message is shown to the user.</summary>
internal sealed class CompileError(string message) : Exception(message);
