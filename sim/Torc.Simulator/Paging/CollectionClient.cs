using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Paging;

/// <summary>
/// The only writer of a collection that lives long enough to be paged into a deep tree. It changes the collection with
/// single commands and transactions, moves it to other keys, and compares every read with its
/// <see cref="PossibleStates"/>.
/// </summary>
internal sealed class CollectionClient
{
    private const int OrderInvariant = 5, FirstClient = 2_900;
    private const long TimeoutMicros = 8_000_000, RetryMicros = 300_000;
    private const string RenameIfPresent =
        "if redis.call('EXISTS', KEYS[1]) == 1 then redis.call('RENAME', KEYS[1], KEYS[2]) end return 1";

    private readonly CallerContext _context;
    private readonly SeededRandom _random;
    private readonly Caller _caller;
    private readonly ICollectionCommands _commands;
    private readonly PagingWorkload _workload;
    private readonly string _prefix;
    private readonly bool _hasHashTag;
    private readonly List<string> _keys = [];
    private readonly List<(long AtMicros, string What)> _wrongReplies = [];
    private PossibleStates _states = new();
    private bool _isStopped;

    public CollectionClient(
        int number, CollectionKind kind, PagingWorkload workload, CallerContext context, SeededRandom random)
    {
        _context = context;
        _random = random;
        _caller = new Caller(context, FirstClient + number, random.Fork("connections"));
        _commands = kind == CollectionKind.PendingEntries
            ? new PendingEntryCommands(random.Fork("commands"))
            : new CollectionCommands(kind, random.Fork("commands"));
        _workload = workload;
        _prefix = $"tree{number}.{kind}.";
        // Keys with one hash tag share a partition, so a rename hands the value over instead of copying it.
        _hasHashTag = number % 2 == 0;
        _prefix = _hasHashTag ? $"{{{_prefix}}}" : _prefix;
        _keys.Add(NextKey);
    }

    /// <summary>Whether the client has stopped and has completed its final read.</summary>
    public bool IsDone { get; private set; }

    public int CheckedReads { get; private set; }

    private string Key => _keys[^1];

    private string NextKey => $"{_prefix}{_keys.Count}";

    public void Start() => Pause(_workload.PauseMeanMicros);

    public void Stop() => _isStopped = true;

    /// <param name="checkUntil">The time until which no fault can have destroyed acknowledged writes of a key.</param>
    public IEnumerable<Violation> Check(Func<string, long> checkUntil) => _wrongReplies
        .Where(reply => reply.AtMicros <= _keys.Min(checkUntil))
        .Select(static reply => new Violation(OrderInvariant, $"at {reply.AtMicros} us: {reply.What}"));

    /// <summary>Time series and consumer groups answer with an error where other collections are empty.</summary>
    private static bool IsMissing(RespValue reply) => reply.IsError
        && (reply.Text.EndsWith("the key does not exist", StringComparison.Ordinal)
            || reply.Text.StartsWith("NOGROUP", StringComparison.Ordinal));

    private static bool IsFailure(RespValue reply) => reply.IsError && !IsMissing(reply);

    private static bool IsTimeout(RespValue reply) =>
        reply.IsError && reply.Text.StartsWith("TIMEOUT", StringComparison.Ordinal);

    private static string TextOf(IEnumerable<Element> elements) =>
        string.Join(' ', elements.Select(static each => $"{each.Name}={each.Value}"));

    private void Pause(long meanMicros) =>
        _caller.After((long)_random.Exponential(meanMicros), () => _caller.Connect(TimeoutMicros, CallNext));

    private void CallNext()
    {
        int choice = _random.Below(100);
        if (_isStopped || choice < 15)
            Read(_commands.ReadAll(Key), isLast: _isStopped);
        else if (_states.IsTooUncertain)
            Call([["DEL", Key]], _ => SwitchToNewKey());
        else if (choice < 35)
            Read(_commands.ReadSome(Key), isLast: false);
        else if (choice == 35 && !_states.MayBeEmpty)
            Move(_random.Chance(0.5) ? "RENAME" : "COPY");
        else if (choice == 36 && !_states.MayBeEmpty)
            MoveAmongWrites(_random.Chance(0.5) ? "RENAME" : "COPY");
        else if (choice is 37 or 38 && _hasHashTag && !_states.MayBeEmpty)
            RenameAmongOldValues();
        else
            Write([.. Enumerable.Range(0, choice < 50 ? 3 : 1)
                .Select(_ => _commands.NextWrite(Key, _workload.SetsTtls))]);
    }

    private void Read(CollectionRead read, bool isLast) => Call([read.Command], reply =>
    {
        if (reply is null || IsFailure(reply))
            return;
        Element[] found = reply.IsError ? [] : [.. read.Parse(reply)];
        CheckedReads++;
        IsDone = isLast;
        if (_states.TryNarrow(state => read.Expect(state).SequenceEqual(found)))
            return;
        Report($"{string.Join(' ', read.Command)} found [{TextOf(found)}], not [{TextOf(read.Expect(_states.Any))}]");
        SwitchToNewKey();
    });

    private void Write(CollectionWrite[] writes)
    {
        string[][] commands = [.. writes.Select(static write => write.Command)];
        Call(writes.Length == 1 ? commands : [["MULTI"], .. commands, ["EXEC"]], reply =>
        {
            if (reply is null || IsTimeout(reply))
                _states.OnUnanswered(Apply);
            else if (reply.Items.Any(IsFailure))
                SwitchToNewKey(); // a value was too large, and only some of the commands have run
            else if (!IsFailure(reply))
                _states.OnAcknowledged(Apply);
        });

        CollectionState Apply(CollectionState state) =>
            writes.Aggregate(state, static (next, write) => write.Apply(next));
    }

    private void Move(string command) => Move([[command, Key, NextKey]], static state => state);

    /// <summary>
    /// Changes the collection before and after it is moved, in one transaction. The last write goes to the old key, and
    /// must not show in the new one.
    /// </summary>
    private void MoveAmongWrites(string command)
    {
        CollectionWrite before = _commands.NextWrite(Key, _workload.SetsTtls);
        CollectionWrite after = _commands.NextWrite(NextKey, _workload.SetsTtls);
        if (_states.MayBeEmptyAfter(before.Apply))
        {
            Write([before]);
            return;
        }
        string[] unrelated = _commands.NextWrite(Key, _workload.SetsTtls).Command;
        Move(
            [["MULTI"], before.Command, [command, Key, NextKey], after.Command, unrelated, ["EXEC"]],
            state => after.Apply(before.Apply(state)));
    }

    /// <summary>
    /// Renames the collection, and moves the values of earlier keys in a chain and over each other. Those keys are not
    /// read again, but their tree nodes must stay complete.
    /// </summary>
    private void RenameAmongOldValues()
    {
        string live = $"{_prefix}live", staging = $"{_prefix}staging";
        Move(
            [
                ["MULTI"], ["EVAL", RenameIfPresent, "2", live, $"{_prefix}old"],
                ["EVAL", RenameIfPresent, "2", staging, live], ["RENAME", Key, NextKey], ["COPY", NextKey, staging],
                ["EXEC"],
            ],
            static state => state);
    }

    private void Move(string[][] commands, Func<CollectionState, CollectionState> writes) => Call(commands, reply =>
    {
        if (reply is null || IsTimeout(reply) || reply.Items.Any(IsFailure))
        {
            _keys.Add(NextKey); // Skip this key, because the command may have written it, or may still.
            SwitchToNewKey();
        }
        else if (!reply.IsError)
        {
            _keys.Add(NextKey);
            _states.OnMoved();
            _states.OnAcknowledged(writes);
        }
    });

    private void SwitchToNewKey()
    {
        _keys.Add(NextKey);
        _states = new PossibleStates();
    }

    private void Report(string what) => _wrongReplies.Add((_context.Queue.NowMicros, what));

    private void Call(string[][] commands, Action<RespValue?> onLastReply) =>
        _caller.Call(commands, TimeoutMicros, replies => OnAnswered(commands[^1][0], replies?[^1], onLastReply));

    private void OnAnswered(string command, RespValue? last, Action<RespValue?> onLastReply)
    {
        if (last?.Items.Prepend(last).FirstOrDefault(IsUnexpected) is { } error)
            Report($"{command} on {Key} was answered {error}");
        onLastReply(last);
        bool hasFailed = last is null || IsFailure(last);
        if (hasFailed || _random.Chance(0.05))
            _caller.Disconnect();
        if (!IsDone)
            Pause(hasFailed ? RetryMicros : _workload.PauseMeanMicros);
    }

    private static bool IsUnexpected(RespValue reply) => IsFailure(reply) && !IsTimeout(reply)
        && !ReplyReading.IsRefused(reply) && !reply.Text.StartsWith("EXECABORT", StringComparison.Ordinal);
}
