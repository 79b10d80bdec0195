namespace Torc.Sql;

/// <summary>PostgreSQL's SQLSTATE error codes.</summary>
public static class SqlState
{
    public const string ConnectionFailure = "08006", ProtocolViolation = "08P01", NotSupported = "0A000", CardinalityViolation = "21000";
    public const string DataException = "22000", TooLong = "22001", OutOfRange = "22003", BadTime = "22007",
        TimeOutOfRange = "22008", DivisionByZero = "22012", BadEncoding = "22021";
    public const string BadParameter = "22023", BadRegex = "2201B", BadLimit = "2201W", BadText = "22P02", BadBinary = "22P03", BadCopy = "22P04";
    public const string NotNullViolation = "23502", UniqueViolation = "23505", ReadOnly = "25006", NoTransaction = "25P01", Aborted = "25P02", NoStatement = "26000";
    public const string NotAuthorized = "28000", BadPassword = "28P01", NoPortal = "34000", NoSavepoint = "3B001", Conflict = "40001", OutcomeUnknown = "40003";
    public const string NoPrivilege = "42501", Syntax = "42601", DuplicateColumn = "42701", Ambiguous = "42702",
        NoColumn = "42703", NoObject = "42704", DuplicateAlias = "42712";
    public const string Grouping = "42803", TypeMismatch = "42804", CannotCast = "42846", NoFunction = "42883", NoTable = "42P01", NoParameter = "42P02";
    public const string DuplicateStatement = "42P05", DuplicateTable = "42P07", BadReference = "42P10", BadDefinition = "42P16", Windowing = "42P20";
    public const string DiskFull = "53100", OutOfMemory = "53200", TooManyConnections = "53300", LimitExceeded = "54000", TooComplex = "54001";
    public const string Cancelled = "57014", Unavailable = "57P03", StoreFailed = "58000", Internal = "XX000";
    public const string IndeterminateType = "42P18";
    public const string Throttled = "53400";
    public const string DuplicatePortal = "42P03", WrongState = "55000", Terminated = "57P01";

    /// <summary>
    /// Maps the error code of a store reply, such as NOPERM, to an SQLSTATE. Returns null if the code is not one that
    /// clients react to.
    /// </summary>
    public static string? OfStoreError(string error) => error.Split(' ', 2)[0] switch
    {
        "NOPERM" or "NOAUTH" => NoPrivilege,
        "UNAVAILABLE" or "LOADING" or "BUSY" or "CLUSTERDOWN" => Unavailable,
        "TIMEOUT" or "UNBLOCKED" => Cancelled,
        "THROTTLED" => Throttled,
        "EXECABORT" when error.Contains(": THROTTLED ", StringComparison.Ordinal) => Throttled,
        "OOM" => OutOfMemory,
        "DISKFULL" => DiskFull,
        _ => null,
    };
}

/// <summary>
/// An error that aborts a statement. It is an exception instead of a return value because it must propagate through the
/// parser, the binder and SQLite's callbacks.
/// </summary>
/// <param name="code">See <see cref="SqlState"/>.</param>
/// <param name="at">The zero-based UTF-16 offset of the error in the statement, or negative if it has none.</param>
public sealed class SqlException(string code, string message, int at = -1) : Exception(message)
{
    private const int QuotedMax = 200;

    public string Code { get; } = code;

    public int At { get; internal set; } = at;

    /// <summary>Advice on how to fix the error.</summary>
    public string? Hint { get; init; }

    /// <summary>Whether the text ended inside a string, a quoted identifier or a comment.</summary>
    internal bool IsUnterminated { get; init; }

    /// <summary>Quotes user-supplied text for an error message, truncating it if it is long.</summary>
    public static string Quote(string text) => text.Length <= QuotedMax ? $"\"{text}\""
        : $"\"{text[..(char.IsLowSurrogate(text[QuotedMax]) ? QuotedMax - 1 : QuotedMax)]}…\"";

    public static SqlException NotSupported(string feature, int at = -1, string? hint = null) =>
        new(SqlState.NotSupported, $"{feature} is not supported", at) { Hint = hint };

    /// <summary>Returns the one-based error position in code points, as in PostgreSQL, or 0 if there is none.</summary>
    public int PositionIn(string text) => At < 0 ? 0 : 1 + text.Take(At).Count(static letter => !char.IsLowSurrogate(letter));
}
