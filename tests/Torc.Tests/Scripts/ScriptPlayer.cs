using System.Text;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Tests.Scripts;

/// <summary>Returns the RESP reply to a command that a script calls.</summary>
internal delegate byte[] CommandHost(CommandBuffer command, RespProtocol protocol);

/// <summary>Runs test scripts one after another on the same interpreter, as a server would.</summary>
internal sealed class ScriptPlayer(CommandHost host, ScriptLimits? limits = null) : IDisposable
{
    private readonly Dictionary<string, FunctionLibrary> _functions = [];

    public ScriptMachine Machine { get; } = new(limits ?? new ScriptLimits());

    public void Dispose() => Machine.Dispose();

    /// <summary>Runs a script, and returns its escaped RESP reply.</summary>
    public string Play(ScriptCase scriptCase)
    {
        byte[] source = Encoding.Latin1.GetBytes(scriptCase.Source);
        switch (scriptCase.Kind)
        {
            case "L":
                if (!FunctionLibrary.TryLoad(source, Machine, out FunctionLibrary? library, out string? problem))
                    return $"-{problem}\\r\\n";
                foreach (ScriptFunction function in library.Functions)
                    _functions[function.Name] = library;
                return $"${library.Name.Length}\\r\\n{library.Name}\\r\\n";
            case "F":
                return Finish(Machine.Start(_functions[scriptCase.Source], scriptCase.Source, Arguments(scriptCase)));
            default:
                return CompiledScript.TryCompile(source, out CompiledScript? script, out string? error)
                    ? Finish(Machine.Start(script, Arguments(scriptCase)))
                    : $"-{ScriptCase.Escape(Encoding.Latin1.GetBytes(error))}\\r\\n";
        }
    }

    public string Play(string source, string arguments = "0") =>
        Play(new ScriptCase { Kind = "", Source = source, Arguments = arguments });

    private static ScriptArguments Arguments(ScriptCase scriptCase)
    {
        string[] words = scriptCase.Arguments.Split(' ');
        var command = new CommandBuffer();
        foreach (string word in (string[])["EVAL", scriptCase.Source, .. words])
            command.Add(Encoding.Latin1.GetBytes(word));
        return new ScriptArguments(
            command, 3, int.Parse(words[0], null), scriptCase.Kind == "3" ? RespProtocol.Resp3 : RespProtocol.Resp2);
    }

    private string Finish(ScriptStep step)
    {
        while (step is not (ScriptStep.Ended or ScriptStep.Failed))
        {
            step = step switch
            {
                ScriptStep.Paused => Machine.Continue(),
                ScriptStep.AsksPermission => Machine.Resume(":1\r\n"u8),
                _ => Machine.Resume(host(Machine.Command, Machine.CommandProtocol)),
            };
        }
        return ScriptCase.Escape(Machine.Reply);
    }
}
