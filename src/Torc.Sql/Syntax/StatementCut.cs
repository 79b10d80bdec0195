namespace Torc.Sql.Syntax;

/// <summary>The extent of the first statement in a text, for callers that read statements line by line.</summary>
/// <param name="Start">The offset of the first token, or <paramref name="End"/> if there is none.</param>
/// <param name="End">
/// The offset of the terminating semicolon. Without one, it is the start of an unclosed quote or comment, or else the
/// length of the text.
/// </param>
/// <param name="IsEnded">Whether there is a semicolon at <paramref name="End"/>.</param>
public readonly record struct StatementCut(int Start, int End, bool IsEnded)
{
    /// <summary>
    /// Finds the statement at an offset. Syntax errors are ignored, as the parser reports them later.
    /// </summary>
    public static StatementCut Of(string text, int from)
    {
        var lexer = new Lexer(text, from) { ReadsEscapes = false };
        for (int start = text.Length, passed = from; ;)
        {
            try
            {
                Token token = lexer.Next();
                (start, passed) = (Math.Min(start, token.At), token.End);
                if (token is { Kind: TokenKind.End } or { Kind: TokenKind.Sign, Text: ";" })
                    return new StatementCut(start, token.At, token.Kind == TokenKind.Sign);
            }
            catch (SqlException open) when (open.Message.StartsWith("unterminated", StringComparison.Ordinal))
            {
                int end = open.At > passed && text[open.At - 1] is 'e' or 'E' && text[open.At] == '\'' ? open.At - 1 : open.At;
                return new StatementCut(Math.Min(start, end), end, IsEnded: false);
            }
            catch (SqlException mistake)
            {
                start = Math.Min(start, mistake.At);
            }
        }
    }
}
