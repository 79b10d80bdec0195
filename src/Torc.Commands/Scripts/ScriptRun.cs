using Torc.Commands.Administration;
using Torc.Node.Clients.Sessions;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;
using Torc.Scripts;

namespace Torc.Commands.Scripts;

/// <summary>The reason that a running script is suspended.</summary>
internal enum ScriptWait
{
    /// <summary>The script is not suspended. Its reply is written, unless the run cannot commit.</summary>
    None,

    /// <summary>The script has used up its time slice, and yields to other clients.</summary>
    Yield,

    /// <summary>
    /// The script waits for <see cref="ScriptRun.Request"/>, a database-wide or pub/sub command that has to run outside
    /// the transaction.
    /// </summary>
    Command,
}

/// <summary>One attempt to run a script on the rows of a transaction.</summary>
internal sealed class ScriptRun : IDisposable
{
    /// <summary>
    /// The script yields after this many commands or row bytes (about 1 ms), because interpreter steps do not reflect
    /// the cost of commands.
    /// </summary>
    public const int CallsInSlice = 500, BytesInSlice = 256 << 10;

    /// <summary>
    /// The higher command limit for a script that runs within one turn of a shard, that is, under the shard's lock.
    /// Such a script cannot yield, and would have to lock its keys and start over, which costs far more than running a
    /// little longer.
    /// </summary>
    public const int CallsInTurn = 10 * CallsInSlice;

    /// <summary>The cost of commands in steps: per call, per request to a partition, and by bytes handled.</summary>
    private const int StepsPerCall = 200, StepsPerRequest = 100, BytesPerStep = 16;

    /// <summary>Most commands on a large row, such as GETBIT, touch little of it, so its size counts little.</summary>
    private const int RowBytesPerStep = 128, StepsOfRowsMax = 2_000;

    private const int RetainedReplyBytesMax = 4096;

    private readonly Session _session;
    private readonly Request _call;
    private readonly ScriptCall _script;
    private readonly Machine _machine = FreeList<Machine>.Rent();
    private readonly ByteWriter _reply;
    private readonly byte _keyspace; // the connection's database, which a script's SELECT does not change
    private readonly int _seed;
    private ScriptStep _step;
    private long _bytesAtSliceStart, _stepsAtSliceStart, _recordedBytes;
    private int _calls;

    public ScriptRun(Session session, Request call, ScriptCall script, int seed)
    {
        (_session, _call, _script, _seed) = (session, call, script, seed);
        _keyspace = call.Keyspace;
        _reply = _machine.Reply;
        Request = session.RentRequest();
    }

    /// <summary>The command that the script runs.</summary>
    public Request Request { get; }

    /// <summary>
    /// The script yields after this many interpreter steps. They are added up here, because each command resets the
    /// interpreter's own time slice.
    /// </summary>
    public int StepsBetweenPausesMax { get; init; } = 2_000_000;

    /// <summary>Null unless the commands are timed for the slow log.</summary>
    public ScriptTrace? Trace { get; init; }

    /// <summary>The number of commands that the script has called, excluding those that were refused.</summary>
    public int CommandCount { get; private set; }

    /// <summary>The limits that were in effect when the run started.</summary>
    public ScriptLimits Limits => Lua.Limits;

    private ScriptMachine Lua => _machine.Lua;

    public ScriptWait Start(TransactionExecutor commands, ByteWriter reply)
    {
        Request.Keyspace = _keyspace;
        // The part number seeds the random choices of SPOP and similar commands.
        Request.Part = (int)StableHash.Combine((ulong)_session.Id, (ulong)_seed);
        Lua.Limits = _session.Node.Options.Scripts;
        Lua.Dialect = _session.Node.Options.Dialect;
        Lua.Report(RedisVersion.Of(_session.Node));
        _step = _script.Start(Lua, _call, _seed);
        return RunUntilWait(commands, reply);
    }

    /// <summary>Continues the script after it has yielded.</summary>
    public ScriptWait Continue(TransactionExecutor commands, ByteWriter reply)
    {
        if (_step == ScriptStep.Paused)
            _step = Lua.Continue();
        (_calls, _bytesAtSliceStart) = (0, commands.BytesWorkedOn);
        _stepsAtSliceStart = Lua.StepsTaken;
        return RunUntilWait(commands, reply);
    }

    /// <summary>
    /// Continues with the reply to an external command. The command and its reply are recorded for later runs, so they
    /// count toward the script's memory limit.
    /// </summary>
    public ScriptWait Resume(TransactionExecutor commands, ExternalReply answer, ByteWriter reply)
    {
        _recordedBytes += answer.Bytes.Length;
        for (int i = 0; i < Request.Arguments.Count; i++)
            _recordedBytes += Request.Arguments[i].Length;
        if (_recordedBytes > Limits.MemoryBytesMax)
        {
            StopAtLimit(commands, Limits.MemoryError, reply);
            return ScriptWait.None;
        }
        Lua.ChargeCpuSteps(((long)answer.Requests * StepsPerRequest) + (answer.Bytes.Length / BytesPerStep));
        ReadOnlySpan<byte> result = commands.TakeExternalReply(Request, answer);
        if (commands.HasExceededLimit)
            return ScriptWait.None;
        _step = Lua.Resume(result);
        return RunUntilWait(commands, reply);
    }

    /// <summary>Aborts the script with an error that it cannot catch.</summary>
    public void Stop(string error, ByteWriter reply)
    {
        Lua.Stop(error);
        reply.Write(Lua.Reply);
    }

    /// <summary>Aborts the script because it has exceeded a limit, which fails its transaction.</summary>
    public void StopAtLimit(TransactionExecutor commands, string error, ByteWriter reply)
    {
        Stop(error, reply);
        commands.FailIfLimitError(_call, ReplyReader.ErrorText(Lua.Reply));
    }

    public void Dispose()
    {
        _reply.ClearAndTrim(RetainedReplyBytesMax);
        Session.Return(Request);
        FreeList<Machine>.Return(_machine);
    }

    private ScriptWait RunUntilWait(TransactionExecutor commands, ByteWriter reply)
    {
        while (_step is ScriptStep.CallsCommand or ScriptStep.AsksPermission)
        {
            if (IsSliceOver(commands) || commands is { IsRunningOnShard: true, IsMissingRows: true })
                return Pause(commands);
            _calls++;
            Lua.ChargeCpuSteps(StepsPerCall);
            _reply.Clear();
            if (_step == ScriptStep.AsksPermission)
                AnswerPermission();
            else if (!TryAdmit(commands))
                CountError(commands.WillBeRepeated); // a trial run will be repeated, so its errors are not counted
            else if (!TryRun(commands))
                return commands.IsMissingRows ? ScriptWait.None : ScriptWait.Command;
            // The script must not see a limit error, because it could catch it and continue.
            commands.FailIfLimitError(Request, _reply, 0);
            if (commands.HasExceededLimit)
                return ScriptWait.None;
            _step = Lua.Resume(_reply.Written);
        }
        if (_step == ScriptStep.Paused)
            return Pause(commands);
        commands.Transaction.Workspace?.CountScriptWork(Lua.StepsTaken, Lua.Reply.Length);
        reply.Write(Lua.Reply);
        if (Lua.HasExceededLimit)
            commands.FailIfLimitError(_call, ReplyReader.ErrorText(Lua.Reply));
        return ScriptWait.None;
    }

    private bool IsSliceOver(TransactionExecutor commands) =>
        _calls >= (commands.IsRunningOnShard ? CallsInTurn : CallsInSlice)
        || commands.BytesWorkedOn - _bytesAtSliceStart > BytesInSlice
        || Lua.StepsTaken - _stepsAtSliceStart > StepsBetweenPausesMax;

    /// <summary>Runs the current command. Returns false if it has to run outside the transaction.</summary>
    private bool TryRun(TransactionExecutor commands)
    {
        long bytesBefore = commands.BytesWorkedOn;
        commands.RecordForMonitor(Request, isFromScript: true);
        Trace?.BeginCommand();
        // PUBLISH and SPUBLISH join the transaction. Other pub/sub commands run outside it.
        if (Request.Kind == CommandKind.Broker && Request.Spec.WritesOrPublishes)
            _reply.Integer(commands.Publish(Request));
        else if (Request.Kind == CommandKind.Broker || TransactionExecutor.IsDatabaseWide(Request))
            return false;
        else
            commands.Run(Request, _reply);
        Trace?.EndCommand(Request);
        Lua.ChargeCpuSteps(Math.Min((commands.BytesWorkedOn - bytesBefore) / RowBytesPerStep, StepsOfRowsMax));
        return true;
    }

    /// <summary>
    /// Yields, unless the run lacks some rows. Such a run only discovers keys and will be repeated, so it ends here.
    /// </summary>
    private static ScriptWait Pause(TransactionExecutor commands) => commands.IsMissingRows ? ScriptWait.None : ScriptWait.Yield;

    private void CountError(bool isTrial)
    {
        if (isTrial || !_reply.Written.StartsWith("-"u8))
            return;
        _session.Node.Metrics.Errors.Add(_reply.Written);
    }

    private void AnswerPermission()
    {
        if (_session.Node.Commands.FindCalled(Lua.Command, 0) is not { } spec)
            _reply.Error($"ERR Invalid command passed to {Lua.Dialect.ScriptApiName}.acl_check_cmd()");
        else if (!spec.AcceptsArgumentCount(Lua.Command.Count))
            _reply.Error("ERR Wrong number of args for redis.acl_check_cmd()"u8);
        else
            _reply.Integer(_session.Login.MayRun(spec, Lua.Command, Request.Keyspace) ? 1 : 0);
    }

    /// <summary>
    /// Validates the current command. Returns false if it has already been answered, because it was refused or is
    /// SELECT.
    /// </summary>
    private bool TryAdmit(TransactionExecutor commands)
    {
        Request.Arguments.CopyFrom(Lua.Command);
        Request.Protocol = Lua.CommandProtocol;
        Request.Part++; // seeds the random choices of SPOP and similar commands
        CommandSpec? spec = _session.FindCommand(Request.Arguments[0]);
        CommandSpec? called = Request.Arguments.Count > 1 ? spec?.FindSubcommand(Request.Arguments[1]) ?? spec : spec;
        if (called is not null && IsRefusedOnlyByTorc(called) && called.AcceptsArgumentCount(Request.Arguments.Count))
        {
            Request.Spec = called;
            _reply.LimitError(Lua.Dialect.NotInScriptError);
            return false;
        }
        string? problem = spec is null || spec.Has(CommandFlags.Internal) ? Lua.Dialect.UnknownScriptCommandError
            : !spec.AcceptsArgumentCount(Request.Arguments.Count) ? Lua.Dialect.ScriptArityError
            : called!.Has(CommandFlags.NoScript) ? Lua.Dialect.NotInScriptError
            : _script.IsReadOnly && called.WritesOrPublishes ? "ERR Write commands are not allowed from read-only scripts."
            : commands.MustHideDenial(called, Request) ? "NOPERM in a trial run"
            : null;
        if (problem is not null)
        {
            _reply.Error(problem);
            return false;
        }
        if (!CommandGate.TryAdmit(_session, Request, _reply, isFromScript: true))
            return false;
        CommandCount++;
        if (Request.Spec.Name != "select")
            return true;
        Select();
        return false;
    }

    /// <summary>Redis lets scripts run every command on data, including FT.SEARCH, SWAPDB and MIGRATE.</summary>
    public static bool IsRefusedOnlyByTorc(CommandSpec spec) =>
        spec.Has(CommandFlags.NoScript) && spec.Has(CommandFlags.Write | CommandFlags.ReadOnly)
        && !spec.Has(CommandFlags.Internal) && spec.Group != "scripting";

    private void Select()
    {
        if (!ArgumentText.TryKeyspace(Request.Arguments[1], out byte keyspace, out ReadOnlySpan<byte> error))
        {
            _reply.Error(error);
            return;
        }
        Request.Keyspace = keyspace;
        _reply.Ok();
    }

    /// <summary>
    /// A Lua interpreter with its reply buffer. Instances are pooled, because the Lua standard library is costly to
    /// build.
    /// </summary>
    private sealed class Machine
    {
        public ScriptMachine Lua { get; } = new(new ScriptLimits());

        public ByteWriter Reply { get; } = new();
    }
}
