namespace Torc.Scripts;

/// <summary>The state of a script run, which determines the host's next action.</summary>
public enum ScriptStep
{
    /// <summary>
    /// The script is calling a command. Run <see cref="ScriptMachine.Command"/>, and pass the reply to
    /// <see cref="ScriptMachine.Resume"/>.
    /// </summary>
    CallsCommand,

    /// <summary>
    /// The script asks whether its user may run <see cref="ScriptMachine.Command"/>. Resume it with the RESP reply
    /// <c>:1</c>, <c>:0</c> or an error.
    /// </summary>
    AsksPermission,

    /// <summary>
    /// The script has used up its time slice. Let other work run, and then call <see cref="ScriptMachine.Continue"/>.
    /// </summary>
    Paused,

    /// <summary>The script has finished. Send <see cref="ScriptMachine.Reply"/> to the client.</summary>
    Ended,

    /// <summary>The script has failed. <see cref="ScriptMachine.Reply"/> is the error for the client.</summary>
    Failed,
}
