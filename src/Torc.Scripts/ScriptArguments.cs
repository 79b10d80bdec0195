using Torc.Protocols.Resp;

namespace Torc.Scripts;

/// <summary>The inputs of a script run. The keys and arguments are copied when the script starts.</summary>
/// <param name="Command">The client's command, for example <c>EVAL script 1 key argument</c>.</param>
/// <param name="FirstKey">The index of the first key in the command. The arguments follow the keys.</param>
/// <param name="Protocol">The RESP version of the reply.</param>
/// <param name="Seed">The seed of <c>math.random</c>.</param>
public readonly record struct ScriptArguments(CommandBuffer Command, int FirstKey, int KeyCount, RespProtocol Protocol = RespProtocol.Resp2, int Seed = 0);
