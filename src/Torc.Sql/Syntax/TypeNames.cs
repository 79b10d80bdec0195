namespace Torc.Sql.Syntax;

/// <summary>
/// Parses type names. A name of several words becomes PostgreSQL's internal name, such as <c>float8</c> for <c>double
/// precision</c>.
/// </summary>
internal static class TypeNames
{
    /// <summary>Whether a typed literal such as <c>date '2026-01-31'</c> comes next.</summary>
    public static bool BeginsLiteral(Tokens tokens) =>
        (tokens.IsName && tokens.Peek(1).Kind == TokenKind.Text)
        || (tokens.Is("timestamp") && (tokens.Is("with", 1) || tokens.Is("without", 1)) && tokens.Is("time", 2))
        || (tokens.Is("double") && tokens.Is("precision", 1));

    /// <summary>In a cast, <c>char</c> without a length means <c>char(1)</c>.</summary>
    public static TypeName ReadCastType(Tokens tokens)
    {
        bool isChar = tokens.Is("char") || tokens.Is("character");
        TypeName type = Read(tokens);
        return isChar && type is { Name: "bpchar", Modifiers: [] } ? type with { Modifiers = [1] } : type;
    }

    public static TypeName Read(Tokens tokens)
    {
        int at = tokens.Offset;
        tokens.Take("pg_catalog", ".");
        string name = tokens.Take("double", "precision") ? "float8"
            : tokens.Take("character", "varying") || tokens.Take("char", "varying") ? "varchar"
            : tokens.TakeAny("character", "char") is not null ? "bpchar"
            : tokens.ExpectName("a type");
        int[] modifiers = tokens.Is("(") ? tokens.InParentheses(() => tokens.ReadList(() => tokens.ExpectInteger("a number"))) : [];
        if (!tokens.Take("without", "time", "zone") && tokens.Take("with", "time", "zone"))
            name += "tz";
        return new TypeName(at, name, modifiers, tokens.Take("[", "]"));
    }
}
