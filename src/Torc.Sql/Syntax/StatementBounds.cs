namespace Torc.Sql.Syntax;

/// <summary>The extent of the first statement in a text, for callers that read statements line by line.</summary>
/// <param name="Start">The offset of the first token, or <paramref name="End"/> if there is none.</param>
/// <param name="End">
/// The offset of the terminating semicolon. Without one, it is the start of an unclosed quote or comment, or else the
/// length of the text.
/// </param>
/// <param name="IsTerminated">Whether there is a semicolon at <paramref name="End"/>.</param>
public readonly record struct StatementBounds(int Start, int End, bool IsTerminated)
{
    /// <summary>
    /// Finds the statement at an offset. Syntax errors are ignored, as the parser reports them later.
    /// </summary>
    public static StatementBounds Of(string text, int from)
    {
        var lexer = new Lexer(text, from) { DecodesNumericEscapes = false };
        for (int start = text.Length, lastEnd = from; ;)
        {
            try
            {
                Token token = lexer.Next();
                (start, lastEnd) = (Math.Min(start, token.At), token.End);
                if (token is { Kind: TokenKind.EndOfInput } or { Kind: TokenKind.Symbol, Text: ";" })
                    return new StatementBounds(start, token.At, token.Kind == TokenKind.Symbol);
            }
            catch (SqlException unclosed) when (unclosed.IsUnterminated)
            {
                // The E prefix of an escape string (E'...') belongs to the unclosed literal.
                int end = unclosed.At > lastEnd && text[unclosed.At - 1] is 'e' or 'E' && text[unclosed.At] == '\'' ? unclosed.At - 1 : unclosed.At;
                return new StatementBounds(Math.Min(start, end), end, IsTerminated: false);
            }
            catch (SqlException error)
            {
                start = Math.Min(start, error.At);
            }
        }
    }
}
