namespace Torc.Protocols.Resp;

/// <summary>
/// Every point on which Redis and Valkey answer the same input differently. The defaults are Redis's, and
/// <see cref="Valkey"/> overrides them. Code reads the member for its own difference, and never asks which server it
/// imitates. A dialect changes replies and notifications, but never the meaning of stored data.
/// </summary>
public sealed record Dialect
{
    public static Dialect Redis { get; } = new();

    public static Dialect Valkey { get; } = new()
    {
        AllowsTextAfterQuote = true,
        AllowsBitCountWithoutEnd = true,
        CombinesFieldConditions = true,
        HasStrictTransactions = true,
        PastTtlIsExpiry = true,
        LagIncludesTrimmedEntries = true,
        ListsCapabilitiesAfterFlags = true,
        QueryBufferIncludesCommand = false,
        FieldTtlCountName = "keys_with_volatile_items",
        FieldCountError = "ERR numfields should be greater than 0 and match the provided number of fields",
        NotInTransactionError = static command => $"ERR Command '{command}' not allowed inside a transaction",
        ClientIdError = static (_, isNumber) =>
            isNumber ? "ERR client-id should be greater than 0" : "ERR syntax error",
        KeyCountError = "ERR invalid numkeys value or out of range",
        MissingPairsError = "ERR syntax error",
        GeoShapes = "BYRADIUS, BYBOX and BYPOLYGON",
        MissingGeoMemberError = static member => $"ERR member {member} does not exist",
        ScriptApiName = "server",
        UnknownScriptCommandError = "ERR Unknown command called from script",
        ScriptArityError = "ERR Wrong number of args calling command from script",
        NotInScriptError = "ERR This Valkey command is not allowed from script",
        UnknownEngineError = static engine => $"ERR Could not find scripting engine '{engine}'",
        EmptyScriptCallMessage = "Please specify at least one argument for this call",
        ScriptArgumentMessage = "Command arguments must be strings or integers",
        LogLevelMessage = "Invalid log level.",
        FunctionNameErrorPrefix = "Function",
    };

    /// <summary>In an inline command, an argument may continue after a closing quote, as in a shell.</summary>
    public bool AllowsTextAfterQuote { get; private init; }

    public bool AllowsBitCountWithoutEnd { get; private init; }

    /// <summary>HEXPIRE accepts the same combinations of conditions as EXPIRE, such as XX GT.</summary>
    public bool CombinesFieldConditions { get; private init; }

    /// <summary>MULTI, WATCH and CLIENT REPLY inside a transaction are errors that make its EXEC abort.</summary>
    public bool HasStrictTransactions { get; private init; }

    /// <summary>A key or field that is given a TTL in the past is published and counted as expired.</summary>
    public bool PastTtlIsExpiry { get; private init; }

    /// <summary>A consumer group's lag includes the entries that were trimmed before the group read them.</summary>
    public bool LagIncludesTrimmedEntries { get; private init; }

    /// <summary>In a line of CLIENT LIST, <c>capa</c> follows <c>flags</c> instead of coming last.</summary>
    public bool ListsCapabilitiesAfterFlags { get; private init; }

    /// <summary>The caller's own <c>qbuf</c> in CLIENT LIST includes the command that is running.</summary>
    public bool QueryBufferIncludesCommand { get; private init; } = true;

    /// <summary>The name under which INFO keyspace counts the hashes that have field TTLs.</summary>
    public string FieldTtlCountName { get; private init; } = "subexpiry";

    /// <summary>
    /// The error for a FIELDS clause that does not reach exactly to the end of its command. Null if options may follow
    /// the clause, and each mistake has its own error.
    /// </summary>
    public string? FieldCountError { get; private init; }

    /// <summary>Builds the error for a command that is not allowed in MULTI, from the command's name.</summary>
    public Func<string, string> NotInTransactionError { get; private init; } =
        static _ => "ERR Command not allowed inside a transaction";

    /// <summary>
    /// Builds the error for an invalid client ID. The arguments say whether the command is CLIENT KILL, and whether the
    /// ID is a number.
    /// </summary>
    public Func<bool, bool, string> ClientIdError { get; private init; } =
        static (isForKill, _) => isForKill ? "ERR client-id should be greater than 0" : "ERR Invalid client ID";

    /// <summary>The error for an invalid numkeys in MSETEX.</summary>
    public string KeyCountError { get; private init; } = "ERR invalid numkeys value";

    /// <summary>The error for an MSETEX with fewer keys than its numkeys.</summary>
    public string MissingPairsError { get; private init; } = "ERR wrong number of key-value pairs";

    /// <summary>The shape options that are listed in the error for a GEOSEARCH without a shape.</summary>
    public string GeoShapes { get; private init; } = "BYRADIUS and BYBOX";

    /// <summary>Builds the error for a geo search whose center member does not exist, from the member's name.</summary>
    public Func<string, string> MissingGeoMemberError { get; private init; } =
        static _ => "ERR could not decode requested zset member";

    /// <summary>
    /// The name of the Lua API's table in error messages. Scripts can always use both redis and server.
    /// </summary>
    public string ScriptApiName { get; private init; } = "redis";

    public string UnknownScriptCommandError { get; private init; } = "ERR Unknown Redis command called from script";

    public string ScriptArityError { get; private init; } =
        "ERR Wrong number of args calling Redis command from script";

    public string NotInScriptError { get; private init; } = "ERR This Redis command is not allowed from script";

    /// <summary>
    /// Builds the error for an unknown engine, from the name that follows <c>#!</c> in a script's first line.
    /// </summary>
    public Func<string, string> UnknownEngineError { get; private init; } =
        static engine => $"ERR Unexpected engine in script shebang: #!{engine}";

    /// <summary>
    /// The message for redis.call without arguments. Like the next two messages, it has no error code, because the Lua
    /// library adds that.
    /// </summary>
    public string EmptyScriptCallMessage { get; private init; } =
        "Please specify at least one argument for this redis lib call";

    public string ScriptArgumentMessage { get; private init; } =
        "Lua redis lib command arguments must be strings or integers";

    public string LogLevelMessage { get; private init; } = "Invalid debug level.";

    /// <summary>The first word of the error for an invalid function name.</summary>
    public string FunctionNameErrorPrefix { get; private init; } = "Library";
}
