using Torc.Commands.Keys;
using Torc.Commands.Strings;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Hashes;

/// <summary>The commands that take <see cref="FieldOptions"/>: the HEXPIRE family, HGETEX and HSETEX.</summary>
internal enum FieldCommand
{
    Expire,
    Get,
    Set,
}

/// <summary>The arguments of a command that sets field TTLs. Options may come before or after the fields.</summary>
internal struct FieldOptions
{
    private const int ShownBytesMax = 128;

    private FieldCommand _command;
    private ExpiryUnit _unit;
    private long _expiryMs;
    private string? _redis8Feature; // names any syntax in the call that older Torc nodes do not support
    private bool _combinesConditions;

    public FieldList Fields { readonly get; private set; }

    public ExpiryConditions Conditions { readonly get; private set; }

    /// <summary>True for FXX and false for FNX.</summary>
    public bool? FieldsMustExist { readonly get; private set; }

    /// <summary>True for HSETEX XX and false for HSETEX NX.</summary>
    public bool? KeyMustExist { readonly get; private set; }

    public bool KeepsTtl { readonly get; private set; }

    public bool Persists { readonly get; private set; }

    /// <summary>Validates a call. The HEXPIRE family passes the unit of its second argument.</summary>
    public static bool Check(Request request, ByteWriter reply, FieldCommand command, ExpiryUnit unit = default)
    {
        Dialect dialect = request.Dialect;
        var options = new FieldOptions { _command = command, _combinesConditions = dialect.CombinesFieldConditions };
        if ((options.CheckLastClause(request.Arguments, dialect) ?? options.Parse(request, unit)) is not { } error)
            return options._redis8Feature is not { } feature || Redis8Options.CheckClusterLevel(request, feature, reply);
        reply.Error(error);
        return false;
    }

    /// <summary>The options of a call that <see cref="Check"/> has accepted.</summary>
    public static FieldOptions Of(Request request, FieldCommand command, ExpiryUnit unit = default)
    {
        var options = new FieldOptions { _command = command, _combinesConditions = true };
        options.Parse(request, unit);
        return options;
    }

    /// <summary>The new expiry time in Unix milliseconds, or null if the call gives none.</summary>
    public readonly long? ExpiryTime(ref WriteContext context) =>
        _unit == ExpiryUnit.None ? null : ExpiryOption.ToExpiry(_expiryMs, _unit, ref context);

    /// <summary>
    /// Checks that FIELDS is the last clause, if the emulated server (Redis or Valkey) requires that.
    /// </summary>
    private readonly string? CheckLastClause(CommandBuffer arguments, Dialect dialect)
    {
        if (dialect.FieldCountError is not { } error)
            return null;
        int at = 2;
        while (at < arguments.Count - 1 && !arguments[at].Is("FIELDS"u8))
            at++;
        if (at == arguments.Count - 1)
            return error;
        if (!ArgumentText.TryInteger(arguments[at + 1], out long count))
            return CommandErrors.NotInteger.Text();
        (int given, int rest) = Math.DivRem(arguments.Count - at - 2, _command == FieldCommand.Set ? 2 : 1);
        return count > 0 && count == given && rest == 0 ? null : error;
    }

    private string? Parse(Request request, ExpiryUnit unit)
    {
        CommandBuffer arguments = request.Arguments;
        int at = 2;
        string? error = _command == FieldCommand.Expire ? TakeExpiry(request, at++, unit) : null;
        for (; error is null && at < arguments.Count; at++)
        {
            if (Fields.Count > 0)
                _redis8Feature = "an option after FIELDS";
            error = arguments[at].Is("FIELDS"u8) ? TakeFields(request, ref at)
                : _command == FieldCommand.Expire ? TakeCondition(arguments[at])
                : TakeOption(request, ref at);
        }
        return error ?? (Fields.Count == 0 ? "ERR missing FIELDS argument" : null);
    }

    private string? TakeFields(Request request, ref int at)
    {
        bool isExpire = _command == FieldCommand.Expire;
        int left = request.Arguments.Count - at - 2, argumentsPerField = _command == FieldCommand.Set ? 2 : 1;
        if (Fields.Count > 0)
            return "ERR FIELDS keyword specified multiple times";
        if (isExpire && left < 1)
            return "ERR FIELDS requires at least numfields and one field argument";
        if (left < 0)
            return CommandErrors.WrongArgumentCount(request.Spec);
        if (!ArgumentText.TryInteger(request.Arguments[++at], out long count) || count is < 1 or > int.MaxValue)
            return isExpire ? "ERR Parameter `numFields` should be greater than 0" : "ERR invalid number of fields";
        if (count * argumentsPerField > left)
            return "ERR wrong number of arguments";
        Fields = new FieldList(at + 1, (int)count);
        at += Fields.Count * argumentsPerField;
        return null;
    }

    private string? TakeCondition(ReadOnlySpan<byte> word)
    {
        ExpiryConditions condition = ExpiryCondition.Of(word);
        if (condition == ExpiryConditions.None)
            return Unknown(word);
        if (Conditions != ExpiryConditions.None && !_combinesConditions)
            return "ERR Multiple condition flags specified";
        if (Conditions != ExpiryConditions.None)
            _redis8Feature = "more than one condition";
        Conditions |= condition;
        return ExpiryCondition.FindConflict(Conditions);
    }

    private string? TakeOption(Request request, ref int at)
    {
        ReadOnlySpan<byte> word = request.Arguments[at];
        bool isSet = _command == FieldCommand.Set;
        ExpiryUnit unit = ExpiryOption.UnitOf(word);
        if (unit == ExpiryUnit.None && !word.Is(isSet ? "KEEPTTL"u8 : "PERSIST"u8))
            return isSet ? TakeExistence(word) : Unknown(word);
        if (_unit != ExpiryUnit.None || KeepsTtl || Persists)
        {
            string last = isSet ? "KEEPTTL" : "PERSIST";
            return $"ERR Only one of EX, PX, EXAT, PXAT or {last} arguments can be specified";
        }
        if (unit != ExpiryUnit.None)
            return ++at == request.Arguments.Count ? "ERR missing expire time" : TakeExpiry(request, at, unit);
        KeepsTtl = isSet;
        Persists = !isSet;
        return null;
    }

    private string? TakeExistence(ReadOnlySpan<byte> word)
    {
        if (word.Is("FNX"u8) || word.Is("FXX"u8))
        {
            if (FieldsMustExist is not null)
                return "ERR Only one of FXX or FNX arguments can be specified";
            FieldsMustExist = word.Is("FXX"u8);
            return null;
        }
        if (!word.Is("NX"u8) && !word.Is("XX"u8))
            return Unknown(word);
        if (KeyMustExist is not null)
            return CommandErrors.Syntax.Text();
        KeyMustExist = word.Is("XX"u8);
        _redis8Feature = "HSETEX with NX or XX";
        return null;
    }

    private string? TakeExpiry(Request request, int at, ExpiryUnit unit)
    {
        if (!ArgumentText.TryInteger(request.Arguments[at], out long amount))
            return CommandErrors.NotInteger.Text();
        if (amount == 0 && _command != FieldCommand.Expire)
            _redis8Feature = "an expiry time of 0";
        _unit = unit;
        bool isInRange = amount >= 0 && ExpiryOption.TryMilliseconds(amount, unit, out _expiryMs);
        return isInRange ? null : CommandErrors.InvalidExpiry(request.Spec);
    }

    private static string Unknown(ReadOnlySpan<byte> word) =>
        $"ERR unknown argument: {word[..Math.Min(word.Length, ShownBytesMax)].Text()}";
}
