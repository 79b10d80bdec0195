namespace Torc.Sql.Syntax;

/// <summary>Parses DECLARE, FETCH, MOVE and CLOSE, after their first word. Cursors only go forward.</summary>
internal sealed class CursorParser(Tokens tokens, QueryParser queries)
{
    private const string OnlyForward = "Cursors only go forward. Use NEXT, ALL or a positive count.";

    public Statement Read(string word) => word switch
    {
        "declare" => Declare(),
        "close" => new CloseCursor(tokens.Take("all") ? null : tokens.ExpectName("a cursor")),
        _ => Fetch(isMove: word == "move"),
    };

    private DeclareCursor Declare()
    {
        string name = tokens.ExpectName("a cursor");
        while (tokens.Take("no", "scroll") || tokens.Take("asensitive"))
        {
            // These options are ignored, because every cursor already behaves this way.
        }
        int at = tokens.Offset;
        if (tokens.TakeAny("scroll", "binary", "insensitive") is { } option)
            throw SqlException.NotSupported($"the cursor option {option.ToUpperInvariant()}", at, "Leave it out.");
        tokens.Expect("cursor");
        bool isWithHold = !tokens.Take("without", "hold") && tokens.Take("with", "hold");
        tokens.Expect("for");
        return new DeclareCursor(name, isWithHold, queries.Read());
    }

    private FetchRows Fetch(bool isMove)
    {
        int at = tokens.Offset;
        string? direction = tokens.Peek(1).Kind == TokenKind.EndOfInput || tokens.Is(";", 1) ? null
            : tokens.TakeAny("next", "forward", "prior", "first", "last", "absolute", "relative", "backward");
        long count = tokens.Take("all") ? long.MaxValue
            : tokens.Next.Kind == TokenKind.Number ? tokens.ExpectInteger("a number of rows")
            : 1;
        if (direction is not (null or "next" or "forward") || count == 0 || tokens.Is("-"))
            throw SqlException.NotSupported("this direction of FETCH or MOVE", at, OnlyForward);
        tokens.TakeAny("from", "in");
        return new FetchRows(tokens.ExpectName("a cursor"), count, isMove);
    }
}
